package lbconfig

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Login is a user of a BIG-IP. Each master has it in a file that only root reads. It is in no Secret, which all that may
// read the cluster's Secrets would get.
type Login struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

const loginPrefix, loginSuffix = "/var/lib/drover/bigip-", ".login"

// LoginPath returns the file with the login of a Device.
func LoginPath(device string) string { return loginPrefix + device + loginSuffix }

// Text returns the content of that file.
func (l Login) Text() []byte {
	text, _ := json.Marshal(l) // it has only strings
	return append(text, '\n')
}

// ReadLogins returns the logins on this master, by the names of the Devices. Its errors quote no password.
func ReadLogins() (map[string]Login, error) {
	files, _ := filepath.Glob(LoginPath("*")) // the pattern is valid
	all := map[string]Login{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var l Login
		if json.Unmarshal(text, &l) != nil {
			return nil, fmt.Errorf("%s is not what drover writes: run `drover apply`", file)
		}
		all[strings.TrimSuffix(strings.TrimPrefix(file, loginPrefix), loginSuffix)] = l
	}
	return all, nil
}

// Login returns that of the device's units.
func (d Device) Login() Login { return Login{d.Units[0].User, d.Units[0].Password} }

// With returns the device with a login for its units. The zero Login leaves it as it is.
func (d Device) With(l Login) Device {
	if l != (Login{}) {
		d.Units = slices.Clone(d.Units)
		for i := range d.Units {
			d.Units[i].User, d.Units[i].Password = l.User, l.Password
		}
	}
	return d
}
