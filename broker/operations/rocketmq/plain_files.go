package rocketmq

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file finds a broker's ACL files: conf/plain_acl.yml and, since 4.9.3, the YAML files anywhere below conf/acl.

// PlainACLName is the name of a broker's main ACL file.
const PlainACLName = "plain_acl.yml"

// maxACLEntries limits the files and directories below conf/acl, which also ends a cycle of symbolic links.
const maxACLEntries = 1000

// Read converts the ACL file at path, whose contents are text, and uses readFile for the broker's other ACL files. The main
// file brings their accounts with it. For a file below conf/acl, the others only reveal repeated accounts and white addresses.
func (r PlainRules) Read(path, text string, readFile func(path string) (string, error)) (PlainACL, error) {
	conf, isMain := confDirOf(path)
	others, err := otherACLFiles(conf, path, isMain)
	if err != nil {
		return PlainACL{}, err
	}
	var note string
	switch {
	case r.oneFile && len(others) > 0:
		note = "only this file is read, because RocketMQ before 4.9.3 has one ACL file and ignores conf/acl"
		others = nil
	case !r.oneFile && conf == "":
		note = "RocketMQ 4.9.3 and later also read conf/acl/*.yml, whose accounts can replace these. " +
			"If your broker has such files, copy its whole conf directory, and import conf/" + PlainACLName
	case len(others) > 0 && isMain:
		note = "as in RocketMQ 4.9.3 and later, the accounts of these files are included: " + strings.Join(others, ", ")
	case len(others) > 0:
		note = "RocketMQ also reads these files, whose accounts are not included: " + strings.Join(others, ", ")
	}
	files := []plainFile{{name: path, text: text}}
	for _, name := range others {
		text, err := readFile(name)
		if err != nil {
			return PlainACL{}, fmt.Errorf("RocketMQ also reads %s, which may replace an account: %w", name, err)
		}
		files = append(files, plainFile{name: name, text: text, onlyCompared: !isMain})
	}
	acl, err := r.convertFiles(files)
	if note != "" {
		acl.Notes = append(acl.Notes, note)
	}
	return acl, err
}

// confDirOf returns the broker's conf directory, or "" if the file seems to be a lone copy. A copy of that directory may
// have another name, and a system property can give the main file another name.
func confDirOf(path string) (conf string, isMain bool) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", true
	}
	own := filepath.Dir(path)
	for dir := own; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		parent := filepath.Dir(dir)
		if filepath.Base(dir) == "acl" && (filepath.Base(parent) == "conf" || exists(filepath.Join(parent, PlainACLName))) {
			return parent, false
		}
	}
	if filepath.Base(own) == "conf" || filepath.Base(path) == PlainACLName && exists(filepath.Join(own, "acl")) {
		return own, true
	}
	return "", true
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !os.IsNotExist(err)
}

// otherACLFiles lists the ACL files of a conf directory, except the one at path. Like RocketMQ, it follows symbolic links.
func otherACLFiles(conf, path string, isMain bool) (files []string, err error) {
	if conf == "" {
		return nil, nil
	}
	if main := filepath.Join(conf, PlainACLName); !isMain && exists(main) {
		files = append(files, main)
	}
	root := filepath.Join(conf, "acl")
	found := []string{root}
	for i := 0; i < len(found); i++ {
		name := found[i]
		info, err := os.Stat(name)
		switch {
		case os.IsNotExist(err):
		case err != nil:
			return nil, err
		case info.IsDir():
			entries, err := os.ReadDir(name)
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				found = append(found, filepath.Join(name, e.Name()))
			}
		case strings.HasSuffix(name, ".yml") || strings.HasSuffix(name, ".yaml"):
			files = append(files, name)
		}
		if len(found) > maxACLEntries {
			return nil, fmt.Errorf("%s exceeds the limit of %d files and directories", root, maxACLEntries)
		}
	}
	own, err := filepath.Abs(path)
	return slices.DeleteFunc(files, func(name string) bool { return name == own }), err
}
