package manifests

// HostFiles returns the two files that configure the kernel of every host: the sysctl settings and the list of
// modules to load. They take effect with `sysctl -p FILE` and `modprobe`, or with a reboot.
func HostFiles() ([]File, error) {
	return collect(
		func() (File, error) { return fixed("sysctl.conf", SysctlPath, Reload) },
		func() (File, error) { return fixed("modules.conf", ModulesPath, Reload) },
	)
}
