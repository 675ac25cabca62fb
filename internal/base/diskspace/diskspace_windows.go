package diskspace

import "golang.org/x/sys/windows"

func of(dir string) (Space, error) {
	var free, total uint64
	path, err := windows.UTF16PtrFromString(dir)
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(path, &free, &total, nil)
	}
	return Space{Free: int64(free), Total: int64(total)}, err
}
