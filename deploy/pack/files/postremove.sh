#!/bin/sh
# After the files have gone. Debian calls it with "remove", and with "purge" if the settings go
# as well. The user stays, so that its number is given to nobody else, and so do the backups and
# the ring key, which may be the only copies.
set -e

if [ "$1" = purge ]; then
	if [ -f /var/lib/hearsay/ring.key ]; then
		mkdir -p /etc/hearsay
		mv -f /var/lib/hearsay/ring.key /etc/hearsay/ring.key.rotated
	fi
	rm -f /etc/hearsay/management.token
	if [ -d /etc/hearsay/services ]; then
		rmdir --ignore-fail-on-non-empty /etc/hearsay/services
	fi
	for dir in /var/lib/hearsay /var/log/hearsay; do
		rm -rf "$dir" || [ -z "$(ls -A "$dir")" ] # a mount point stays
	done
fi
# RPM calls it with the number of versions that are left; in an upgrade, after the new one has made its drop-ins.
case "$1" in
remove | purge | 0)
	for dir in /usr/lib/systemd/system/hearsay.service.d /usr/lib/systemd/system/hearsay-backup.service.d; do
		if [ -e "$dir/10-old-systemd.conf" ]; then
			rm "$dir/10-old-systemd.conf"
			rmdir --ignore-fail-on-non-empty "$dir"
		fi
	done
	;;
esac
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
