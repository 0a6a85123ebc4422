// Package guide is drover's manual: one Markdown page for each task. `drover help TOPIC` shows a
// page as plain text.
//
// To add a page, create a file with a title (# …), which appears in the list of topics. Tests in
// cmd/internal/cli check the pages against the real commands and the inventory language.
package guide
