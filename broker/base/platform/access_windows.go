package platform

import (
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"unsafe"

	"golang.org/x/sys/windows"
)

var currentUser = sync.OnceValues(func() (*windows.SID, error) {
	token, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	return token.User.Sid.Copy()
})

// securityFor returns the attributes of a new file with this mode. With nil, it inherits the rights of its directory.
func securityFor(mode fs.FileMode) (*windows.SecurityAttributes, error) {
	if mode&0o007 != 0 {
		return nil, nil
	}
	user, err := currentUser()
	if err != nil {
		return nil, err
	}
	// The list inherits nothing (P), and allows (A) full access (FA) to the user, the system (SY) and the administrators (BA).
	descriptor, err := windows.SecurityDescriptorFromString(fmt.Sprintf("D:P(A;;FA;;;%s)(A;;FA;;;SY)(A;;FA;;;BA)", user))
	if err != nil {
		return nil, err
	}
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: descriptor}, nil
}

// Owner returns false, because users and groups have no numbers.
func Owner(fs.FileInfo) (user, group int, ok bool) { return 0, 0, false }

// OwnedByUser reports whether a file belongs to the user of this process.
func OwnedByUser(name string) bool {
	descriptor, err := windows.GetNamedSecurityInfo(name, windows.SE_FILE_OBJECT, windows.OWNER_SECURITY_INFORMATION)
	if err != nil || descriptor == nil {
		return false
	}
	owner, _, err := descriptor.Owner()
	if err != nil || owner == nil {
		return false
	}
	if owner.IsWellKnown(windows.WinBuiltinAdministratorsSid) { // they own the files of an elevated process
		return windows.GetCurrentProcessToken().IsElevated()
	}
	user, err := currentUser()
	return err == nil && owner.Equals(user)
}

// crowds lists the groups that include other users by default. Single accounts do not count, because
// Windows and backup programs add their own to the files of a profile.
var crowds = []windows.WELL_KNOWN_SID_TYPE{windows.WinWorldSid, windows.WinAuthenticatedUserSid, windows.WinInteractiveSid,
	windows.WinBuiltinUsersSid, windows.WinBuiltinGuestsSid, windows.WinAccountDomainUsersSid}

// Exposure returns "" if a file is fit to hold a secret, or if its file system has no rights. Otherwise it completes the sentence
// "The file ..." with the reason and the remedy.
func Exposure(name string) string {
	descriptor, err := windows.GetNamedSecurityInfo(name, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil || descriptor == nil {
		return ""
	}
	list, _, err := descriptor.DACL()
	user, unknown := currentUser()
	if err != nil || list == nil || unknown != nil {
		return ""
	}
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if windows.GetAce(list, i, &entry) != nil || entry.Header.AceType != windows.ACCESS_ALLOWED_ACE_TYPE {
			continue
		}
		group := (*windows.SID)(unsafe.Pointer(&entry.SidStart))
		reads := entry.Mask&(windows.FILE_READ_DATA|windows.GENERIC_READ|windows.GENERIC_ALL) != 0
		if reads && slices.ContainsFunc(crowds, group.IsWellKnown) {
			return fmt.Sprintf(`can be read by other users; run icacls "%s" /inheritance:r /grant:r *%s:F /remove:g *%s`, name, user, group)
		}
	}
	return ""
}

// CheckAccess returns an error unless this process may read and write a file or directory.
func CheckAccess(name string) error {
	f, err := open(name, windows.GENERIC_READ|windows.GENERIC_WRITE, windows.OPEN_EXISTING, nil)
	if err != nil {
		return err
	}
	return f.Close()
}
