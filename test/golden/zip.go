package golden

import (
	"archive/zip"
	"bytes"
	"io/fs"
)

// upload is a multipart body with the one part "file". One field is set.
type upload struct {
	ZIP  [][2]string `json:"zip"`  // names and texts of entries
	File string      `json:"file"` // the test reads it into Text; see Options.Prepare
	Text string      `json:"text"`
}

const uploadType = "multipart/form-data; boundary=golden-part"

func (u *upload) body(n names) string {
	data := u.Text
	if u.ZIP != nil {
		var packed bytes.Buffer // writing to it does not fail
		z := zip.NewWriter(&packed)
		for _, entry := range u.ZIP {
			w, _ := z.Create(n.fill.Replace(entry[0]))
			_, _ = w.Write([]byte(n.fill.Replace(entry[1])))
		}
		_ = z.Close()
		data = packed.String()
	}
	return "--golden-part\r\nContent-Disposition: form-data; name=\"file\"; filename=\"configs.zip\"\r\n" +
		"Content-Type: application/zip\r\n\r\n" + data + "\r\n--golden-part--\r\n"
}

// unpack returns the texts of the entries of a ZIP file by name, or nil if body is none.
func unpack(body []byte, n names) map[string]any {
	z, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		return nil
	}
	entries := map[string]any{}
	for _, f := range z.File {
		text, err := fs.ReadFile(z, f.Name)
		if err != nil {
			text = []byte(err.Error())
		}
		entries[n.unfill.Replace(f.Name)] = n.unfill.Replace(string(text))
	}
	return entries
}
