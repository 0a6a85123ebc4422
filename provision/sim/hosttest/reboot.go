package hosttest

import "strings"

// Reboot simulates a power cycle: only enabled units run, /run and /tmp are empty, and sysctls are
// loaded from /etc/sysctl.d. It does not cut connections; see Server.CutAll.
func (h *Host) Reboot() {
	h.Edit(func(s *State) {
		for name, u := range s.Units {
			if u.Active = u.Enabled && !u.Masked && u.FailStart == ""; u.Active {
				u.Started, u.Starts = s.Now, u.Starts+1
			}
			s.Units[name] = u
		}
		for _, dir := range []string{"/run", "/tmp"} {
			for _, name := range s.Below(dir) {
				delete(s.Files, name)
			}
		}
		s.Sysctls = map[string]string{}
		for _, name := range s.Below("/etc/sysctl.d") {
			for line := range strings.Lines(s.Files[name].Content) {
				if key, value, ok := strings.Cut(line, "="); ok && !strings.HasPrefix(line, "#") {
					s.Sysctls[strings.TrimPrefix(strings.TrimSpace(key), "-")] = strings.TrimSpace(value)
				}
			}
		}
	})
}

// ClearFaults frees a full disk and removes all pending faults.
func (h *Host) ClearFaults() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.full, h.faults = false, nil
}

// Restore replaces the state, and clears the recorded operations and all faults.
func (h *Host) Restore(s State) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state, h.ops, h.faults, h.full = s.clone(), nil, nil, false
}

// holdsMoreThan reports whether s has a file that is new or has other content than in before. Such a change fails
// while the disk is full.
func (s State) holdsMoreThan(before State) bool {
	for name, f := range s.Files {
		if old, had := before.Files[name]; !had || old.Content != f.Content {
			return true
		}
	}
	return false
}
