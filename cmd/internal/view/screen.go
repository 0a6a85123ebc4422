package view

import (
	"io"
	"os"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/vbauerster/cupwriter"

	"github.com/droverctl/drover/provision/plan/report"
)

// Screen is a terminal that supports cursor movement, on which the live progress display can be redrawn.
type Screen struct {
	out   io.Writer
	size  func() (width, height int)
	color bool
}

// NewScreen returns the terminal that w writes to. It returns nil if w is not a terminal, or if the terminal
// does not support cursor movement.
func NewScreen(w io.Writer, getenv func(string) string) *Screen {
	f, ok := w.(*os.File)
	if !ok {
		return nil
	}
	c := cupwriter.New(f, false)
	if term := getenv("TERM"); !c.IsTerminal() || term == "" || term == "dumb" {
		return nil
	}
	return &Screen{out: f, color: getenv("NO_COLOR") == "", size: func() (int, int) {
		width, height, err := c.GetTermSize()
		if err != nil || width <= 0 || height <= 0 { // as on a serial line
			return 80, 24
		}
		return width, height
	}}
}

// Colors reports whether the terminal may show bold or colored text.
func (s *Screen) Colors() bool { return s != nil && s.color }

// redraw is the refresh interval of the live display.
const redraw = 200 * time.Millisecond

// live keeps redrawing a board, the progress display of a run, on the last lines of a terminal, below the
// permanent output.
type live struct {
	screen *Screen
	writer *cupwriter.Writer
	halt   chan struct{}  // closed to stop the redraw loop
	ended  sync.WaitGroup // waits for that loop

	mu     sync.Mutex
	board  *board
	lines  string   // permanent output that is yet to be written above the board
	drawn  []string // the lines of the board that are on the screen
	aside  int      // number of prompts in progress; the board is hidden while there are any
	closed bool
}

func newLive(s *Screen, b *board) *live {
	l := &live{screen: s, writer: cupwriter.New(s.out, true), board: b, halt: make(chan struct{})}
	l.ended.Go(l.loop)
	return l
}

func (l *live) loop() {
	tick := time.NewTicker(redraw)
	defer tick.Stop()
	for {
		select {
		case <-l.halt:
			return
		case now := <-tick.C:
			width, height := l.screen.size()
			l.mu.Lock()
			if l.aside == 0 {
				l.draw(l.board.frame(now, width, height, l.screen.color), width)
			}
			l.mu.Unlock()
		}
	}
}

// event updates the board, and queues text as permanent output for the next redraw.
func (l *live) event(e report.Event, text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.board.event(e)
	l.lines += text
}

// step hides the board for a prompt (1), or shows it again afterwards (-1).
func (l *live) step(aside int) {
	width, _ := l.screen.size()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.aside += aside; l.aside == 1 && aside > 0 {
		l.draw(nil, width)
	}
}

// close replaces the board by a summary.
func (l *live) close() {
	l.mu.Lock()
	closed := l.closed
	l.closed = true
	l.mu.Unlock()
	if closed {
		return
	}
	close(l.halt)
	l.ended.Wait()
	width, _ := l.screen.size()
	for _, line := range l.board.summary(time.Now(), width, l.screen.color) {
		l.lines += line + "\n"
	}
	l.draw(nil, width)
}

// draw writes the pending permanent lines, and the board below them. If the terminal has become narrower,
// the previous board has wrapped, and its extra lines must be erased as well.
func (l *live) draw(frame []string, width int) {
	wrapped := 0
	for _, line := range l.drawn {
		wrapped += max(0, ansi.StringWidth(line)-1) / width
	}
	if wrapped > 0 {
		l.writer.WriteString(ansi.CursorUp(wrapped) + ansi.EraseScreenBelow)
	}
	l.writer.WriteString(l.lines)
	for _, line := range frame {
		l.writer.WriteString(line + "\n")
	}
	l.lines, l.drawn = "", frame
	// The run continues if the terminal is gone.
	if err := l.writer.Flush(len(frame)); err != nil {
		l.writer.Reset()
	}
}
