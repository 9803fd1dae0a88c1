// Runs before the page is drawn, so that a chosen theme does not flash the other one.
try {
  const theme = localStorage.getItem('rollcall-theme')
  if (theme) document.documentElement.dataset.theme = theme
} catch {
  // Local storage is not available: use the theme of the system.
}
