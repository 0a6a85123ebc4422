package loadbalancer

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/streaming"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	restwatch "k8s.io/client-go/rest/watch"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/record"

	"github.com/droverctl/drover/provision/controller/loop"
)

// processVariable makes the test binary run the loop, and no tests. Its value is processOptions in JSON.
const processVariable = "DROVER_TEST_LOOP"

type processOptions struct {
	API   string  // its URL
	QPS   float32 // requests to the API per second; 0 is no limit
	Usual bool    // with usualTiming, instead of shortTiming
}

// progress is how far a process is with the first device.
type progress struct {
	Read    time.Time // when its last reading began
	Queued  int       // Services that wait to be compared
	Serving int       // Services whose virtual servers it knows to exist
}

func TestMain(m *testing.M) {
	if text := os.Getenv(processVariable); text != "" {
		var o processOptions
		must(0, json.Unmarshal([]byte(text), &o))
		runProcess(o)
		return
	}
	m.Run()
}

// runProcess runs the loop with clients like those of the controller. It answers each line of its input with its
// progress, and ends with its input, so that it cannot outlive the test.
func runProcess(o processOptions) {
	config := &rest.Config{Host: o.API, QPS: -1, ContentConfig: rest.ContentConfig{ContentType: runtime.ContentTypeProtobuf}}
	if o.QPS > 0 {
		config.QPS, config.Burst = o.QPS, 2*int(o.QPS)
	}
	api, events, t := must(kubernetes.NewForConfig(config)), record.NewBroadcaster(), shortTiming()
	events.StartRecordingToSink(&typedcorev1.EventSinkImpl{Interface: api.CoreV1().Events("")})
	if o.Usual {
		t = usualTiming()
	}
	b := newLoop(loop.Env{
		API: api, Events: events.NewRecorder(scheme.Scheme, corev1.EventSource{}), Metrics: prometheus.NewRegistry(), Log: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	}, t)
	go b.Run(context.Background())
	for questions := bufio.NewScanner(os.Stdin); questions.Scan(); {
		must(0, json.NewEncoder(os.Stdout).Encode(progressOf(b)))
	}
}

func progressOf(b *balancing) (p progress) {
	s := b.current.Load()
	if s == nil {
		return p
	}
	d := s.devices[0]
	d.mu.Lock()
	defer d.mu.Unlock()
	if p.Read = d.health.read; p.Read.IsZero() { // it may have no queue yet
		return p
	}
	p.Queued = d.queue.Len()
	for _, o := range d.outcomes {
		if o.address.IsValid() {
			p.Serving++
		}
	}
	return p
}

// process is the loop in a process of its own. Its log goes to the world's journal.
type process struct {
	*exec.Cmd
	questions io.Writer
	answers   *json.Decoder
	kill      func() // sends SIGKILL, and waits for the end
}

// spawn starts a process that reaches the world's fake API through HTTP.
func (w *world) spawn(o processOptions) *process {
	server := httptest.NewServer(http.HandlerFunc(w.serveAPI))
	w.t.Cleanup(server.Close)
	o.API = server.URL
	cmd := exec.Command(must(os.Executable()))
	cmd.Env, cmd.Stderr = append(os.Environ(), processVariable+"="+string(must(json.Marshal(o)))), w.journal
	p := &process{Cmd: cmd, questions: must(cmd.StdinPipe()), answers: json.NewDecoder(must(cmd.StdoutPipe()))}
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	p.kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it fails only for a process that has ended
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			w.t.Errorf("the loop has ended by itself: %v", err)
		}
	})
	w.t.Cleanup(p.kill)
	return p
}

// progress returns the zero value if the process has ended.
func (p *process) progress() (now progress) {
	if _, err := fmt.Fprintln(p.questions); err != nil || p.answers.Decode(&now) != nil {
		return progress{}
	}
	return now
}

// serveAPI answers the loop's requests from the fake. It knows no selectors and no lists, and keeps no Events.
func (w *world) serveAPI(out http.ResponseWriter, r *http.Request) {
	path, version := strings.Split(r.URL.Path, "/")[2:], schema.GroupVersion{}
	if strings.HasPrefix(r.URL.Path, "/apis/") {
		version.Group, path = path[0], path[1:]
	}
	version.Version, path = path[0], path[1:]
	namespace := metav1.NamespaceAll
	if path[0] == "namespaces" {
		namespace, path = path[1], path[2:]
	}
	resource := version.WithResource(path[0])
	format, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), runtime.ContentTypeProtobuf)
	encoder := scheme.Codecs.WithoutConversion().EncoderForVersion(format.Serializer, version)
	out.Header().Set("Content-Type", format.MediaType)
	body, err := io.ReadAll(r.Body)
	var answer runtime.Object
	switch {
	case err != nil:
	case r.URL.Query().Get("sendInitialEvents") == "true":
		frames := streaming.NewEncoder(format.StreamSerializer.NewFrameWriter(out), format.StreamSerializer)
		w.serveWatch(r.Context(), out.(http.Flusher), restwatch.NewEncoder(frames, encoder), resource)
		return
	case resource.Resource == "events":
		answer = &corev1.Event{}
	case len(path) > 1 && r.Method == http.MethodGet:
		answer, err = w.fake.Invokes(clienttesting.NewGetAction(resource, namespace, path[1]), nil)
	case len(path) > 1 && r.Method == http.MethodPatch:
		answer, err = w.fake.Invokes(clienttesting.NewPatchSubresourceAction(resource, namespace, path[1], types.StrategicMergePatchType, body, path[2:]...), nil)
	default:
		err = fmt.Errorf("the test's API does not know %s %s", r.Method, r.URL)
		w.t.Error(err)
	}
	switch {
	case apierrors.IsNotFound(err):
		out.WriteHeader(http.StatusNotFound)
	case err != nil:
		out.WriteHeader(http.StatusInternalServerError)
	default:
		_ = encoder.Encode(answer, out) // the process has been killed
	}
}

// serveWatch sends all objects, a bookmark, and then the changes.
func (w *world) serveWatch(ctx context.Context, out http.Flusher, encoder *restwatch.Encoder, resource schema.GroupVersionResource) {
	events := must(w.fake.Tracker().Watch(resource, metav1.NamespaceAll, metav1.ListOptions{}))
	defer events.Stop()
	send := func(e watch.Event) {
		e.Object = e.Object.DeepCopyObject() // the encoder writes its kind into it
		_ = encoder.Encode(&e)               // the process has been killed
	}
	for range len(events.ResultChan()) {
		send(<-events.ResultChan())
	}
	end := metav1.ObjectMeta{ResourceVersion: "1", Annotations: map[string]string{metav1.InitialEventsAnnotationKey: "true"}}
	send(watch.Event{Type: watch.Bookmark, Object: map[string]runtime.Object{
		"secrets": &corev1.Secret{ObjectMeta: end}, "services": &corev1.Service{ObjectMeta: end},
		"pods": &corev1.Pod{ObjectMeta: end}, "nodes": &corev1.Node{ObjectMeta: end}, "endpointslices": &discoveryv1.EndpointSlice{ObjectMeta: end},
	}[resource.Resource]})
	for {
		out.Flush()
		select {
		case <-ctx.Done():
			return
		case e := <-events.ResultChan():
			send(e)
		}
	}
}
