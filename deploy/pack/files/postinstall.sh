#!/bin/sh
# After the files are in place. Debian calls it with "configure", RPM with the number of
# versions that are installed.
set -e

if ! getent passwd hearsay >/dev/null; then
	getent group hearsay >/dev/null || groupadd --system hearsay
	useradd --system --gid hearsay --no-create-home --home-dir /var/lib/hearsay --shell /usr/sbin/nologin hearsay
fi

# No file of the package, or going back to a release that lacks it would remove it.
mkdir -p /etc/hearsay/services

# Before 247, systemd lacks what these drop-ins provide. They are copies, so that they also serve an older release.
systemd=$(systemctl --version 2>/dev/null | sed -n '1s/^systemd \([0-9][0-9]*\).*/\1/p')
for unit in hearsay hearsay-backup; do
	dir=/usr/lib/systemd/system/$unit.service.d
	if [ "${systemd:-247}" -lt 247 ]; then
		install -D -m 644 "/usr/share/hearsay/old-systemd-$unit.conf" "$dir/10-old-systemd.conf"
	elif [ -e "$dir/10-old-systemd.conf" ]; then
		rm "$dir/10-old-systemd.conf"
		rmdir --ignore-fail-on-non-empty "$dir"
	fi
done
# This is no failure, since the program works, and may have a unit of the operator's.
if [ "${systemd:-239}" -lt 239 ]; then
	echo "hearsay: hearsay.service needs systemd 239 or later, and this host has $systemd. Start the agent with a unit of your own." >&2
fi

# An agent that runs is started again with the new program. A new one waits for its ring key.
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	systemctl try-restart hearsay.service
	# Going back to a release without the timer has stopped it.
	if systemctl is-enabled --quiet hearsay-backup.timer; then
		systemctl start hearsay-backup.timer
	fi
fi
