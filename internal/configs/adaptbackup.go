package configs

import (
	"fmt"
	"io"
)

// AdaptBackup returns a function that writes the configurations of a backup without the contents that have been erased
// since. It returns nil if the backup has no configurations, so that the present ones stay.
func (s *State) AdaptBackup(section io.Reader) func(io.Writer) error {
	s.keptByRestore.Store(nil)
	if section == nil {
		return nil
	}
	return func(w io.Writer) error {
		kept, err := s.catalog.RepeatErasures(w, section)
		s.keptByRestore.Store(&kept)
		return err
	}
}

// PauseChanges waits for the running erasures, and delays further ones until resume is called. A restore calls it
// before [State.AdaptBackup], which would miss a later erasure.
func (s *State) PauseChanges() (resume func()) {
	s.erasing.Lock()
	return s.erasing.Unlock
}

// RestoreNotes returns a sentence for each configuration that the last restore has left as it was.
func (s *State) RestoreNotes() (notes []string) {
	kept := s.keptByRestore.Load()
	if kept == nil {
		return nil
	}
	for _, key := range *kept {
		notes = append(notes, fmt.Sprintf("%s was not restored, because its content in the backup has since been erased or sealed", key))
	}
	return notes
}
