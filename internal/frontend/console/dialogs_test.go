package console_test

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// How a dialog keeps its word if somebody else changes its subject while it is open.
const (
	sendsPlan = "it sends the plan of what it has shown"
	// The others need no condition.
	readsOnly  = "it changes no data on the server"
	createsNew = "it creates something, and replaces nothing"
	setsValue  = "it sets what the user has entered or chosen, on what the user has named, and previews no result"
	namesFixed = "it names something that cannot change, such as an old version"
	opensOther = "it is a frame for the dialogs of its callers"
	namesStep  = "it sends its step as ifRelease"
)

// dialogs lists the dialogs of each function in the order of its source. A dialog that states an outcome must send that as a
// condition; see askToConfirm in web/confirm.js.
var dialogs = map[string][]string{
	"actions.js drain":                            {setsValue},
	"actions.js undrain":                          {setsValue},
	"actions.js explainMaintenance":               {readsOnly},
	"actions.js weigh":                            {setsValue},
	"actions.js enable":                           {setsValue},
	"actions.js markHealthy":                      {setsValue},
	"actions.js label":                            {setsValue},
	"actions.js deregister":                       {setsValue},
	"actions.js reset":                            {setsValue},
	"anonymous.js close":                          {sendsPlan},
	"applications/address.js changeAddress":       {sendsPlan},
	"applications/maintenance.js MaintenanceCard": {sendsPlan, setsValue},
	"configs/comparewith.js compareWith":          {readsOnly},
	"configs/content.js content":                  {readsOnly},
	"configs/copykeys.js copyKeys":                {sendsPlan},
	"configs/delivery.js promote":                 {sendsPlan},
	"configs/difference.js askAboutDifference":    {readsOnly},
	"configs/ending.js askToAbort":                {sendsPlan},
	"configs/erase.js erase":                      {namesFixed},
	"configs/export.js exportSelection":           {readsOnly},
	"configs/export.js exportNamespace":           {readsOnly},
	"configs/publish.js publish":                  {sendsPlan},
	"configs/rollback.js askToRollBack":           {sendsPlan},
	"configs/seal.js askToSeal":                   {namesFixed},
	"configs/sealedvalue.js askForValue":          {setsValue},
	"configs/steps.js goOn":                       {namesStep},
	"configs/transfer.js askWithPreview":          {opensOther},
	"configs/transfer.js copy":                    {sendsPlan},
	"configs/transfer.js importArchive":           {sendsPlan},
	"configs/transfer.js remove":                  {sendsPlan},
	"configs/undo.js askToUndo":                   {sendsPlan},
	"confirm.js askIfObjected":                    {opensOther},
	"confirm.js askToConfirm":                     {opensOther},
	"finder.js openFinder":                        {readsOnly},
	"frame.js changePassword":                     {setsValue},
	"pages/access.js access":                      {createsNew},
	"pages/access.js withdrawal":                  {sendsPlan},
	"pages/access.js users":                       {createsNew, setsValue, setsValue},
	"pages/access.js permissions":                 {createsNew},
	"pages/access.js tokens":                      {createsNew},
	"pages/access.js keys":                        {createsNew},
	"pages/members.js row":                        {setsValue},
	"pages/namespaces.js edit":                    {setsValue},
	"pages/namespaces.js remove":                  {sendsPlan},
	"pages/services.js create":                    {createsNew},
	"pages/settings.js change":                    {setsValue},
	"pages/settings.js remove":                    {setsValue},
	"pages/switches.js change":                    {setsValue},
	"session.js askLogin":                         {readsOnly, readsOnly},
	"silences.js askToSilence":                    {createsNew},
	"silences.js askToResolve":                    {setsValue},
	"ui.js ask":                                   {opensOther},
	"ui.js show":                                  {readsOnly},
}

var (
	declaration = regexp.MustCompile(`(?m)^(?:export )?(?:default )?(?:async )?(?:function|class|const) (\w+)`)
	// opening matches the calls that open a dialog with a purpose of its own. act is the wrapper of pages/access.js.
	opening = regexp.MustCompile(`(function |await )?\b((ask|askToConfirm|askWithPreview|showModal)\(|act\((\{|\w+\())`)
	// condition matches the ways to send a plan.
	condition = regexp.MustCompile(`ifPlan|optionsOf\(|ending\.send\(`)
)

func TestEveryDialogIsListed(t *testing.T) {
	t.Parallel()
	web := os.DirFS("web")
	found := map[string]bool{}
	err := fs.WalkDir(web, ".", func(file string, _ fs.DirEntry, err error) error {
		if slices.Contains([]string{"codemirror", "dagre", "lit", "uplot"}, file) {
			return fs.SkipDir
		}
		if err != nil || path.Ext(file) != ".js" {
			return err
		}
		source, err := fs.ReadFile(web, file)
		for function, text := range declarations(string(source)) {
			name, opened := file+" "+function, 0
			for _, call := range opening.FindAllStringSubmatch(text, -1) {
				if call[1] == "" {
					opened++
				}
			}
			found[name] = true
			if listed := dialogs[name]; opened != len(listed) {
				t.Errorf("%s opens %d dialogs, and the table lists %d; say there how each keeps its word", name, opened, len(listed))
			} else if slices.Contains(listed, sendsPlan) && !condition.MatchString(text) {
				t.Errorf("%s sends no plan", name)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(maps.Keys(dialogs)) {
		if !found[name] {
			t.Errorf("the table lists %s, which does not exist", name)
		}
	}
}

// declarations returns the text of each top-level declaration of a module, without comments that have lines of their own.
func declarations(source string) map[string]string {
	texts := map[string]string{}
	name := ""
	for line := range strings.Lines(source) {
		if match := declaration.FindStringSubmatch(line); match != nil {
			name = match[1]
		}
		if code := strings.TrimSpace(line); !strings.HasPrefix(code, "//") && !strings.HasPrefix(code, "*") {
			texts[name] += line
		}
	}
	return texts
}
