package schedtest

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/droverctl/drover/provision/internal/etcd/etcdtest"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube/kubetest"
)

// Server is a control plane with a scheduler.
type Server struct {
	client    *kubernetes.Clientset
	api       *kubetest.Server
	scheduler *etcdtest.Process
	rounds    int      // number of test scenarios (Round) begun so far
	old       []string // nodes of the current round, which the next one deletes
	spaces    []string // namespaces whose pods the next round deletes
}

// Binaries are the programs of a Server.
type Binaries struct{ Etcd, APIServer, Scheduler string }

// Start starts etcd, the API server and the scheduler, with their files in dir. Call Stop even if it fails.
func Start(dir string, b Binaries) (*Server, error) {
	api, err := kubetest.Start(dir, b.Etcd, b.APIServer)
	s := &Server{api: api}
	if err != nil {
		return s, err
	}
	config := rest.Config{
		Host: api.URL, QPS: -1, Timeout: time.Minute,
		TLSClientConfig: rest.TLSClientConfig{CAData: api.CA, CertData: api.Admin.Cert, KeyData: api.Admin.Key},
		ContentConfig:   rest.ContentConfig{ContentType: "application/vnd.kubernetes.protobuf"},
	}
	if s.client, err = kubernetes.NewForConfig(&config); err != nil {
		return s, err
	}
	return s, s.schedule(dir, b.Scheduler)
}

// Stop stops all programs.
func (s *Server) Stop() {
	if s.scheduler != nil {
		s.scheduler.Stop()
	}
	if s.api != nil {
		s.api.Stop()
	}
}

// schedule starts the scheduler with its default settings, except for those that would only slow
// down tests.
func (s *Server) schedule(dir, binary string) error {
	kubeconfig, settings := filepath.Join(dir, "scheduler.kubeconfig"), filepath.Join(dir, "scheduler.yaml")
	access := clientcmdapi.NewConfig()
	access.Clusters["test"] = &clientcmdapi.Cluster{Server: s.api.URL, CertificateAuthorityData: s.api.CA}
	access.AuthInfos["test"] = &clientcmdapi.AuthInfo{ClientCertificateData: s.api.Admin.Cert, ClientKeyData: s.api.Admin.Key}
	access.Contexts["test"] = &clientcmdapi.Context{Cluster: "test", AuthInfo: "test"}
	access.CurrentContext = "test"
	if err := clientcmd.WriteToFile(*access, kubeconfig); err != nil {
		return err
	}
	const config = `apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection: {leaderElect: false}
clientConnection: {kubeconfig: %q, qps: 1000, burst: 1000}
podInitialBackoffSeconds: 1
podMaxBackoffSeconds: 1
`
	if err := os.WriteFile(settings, fmt.Appendf(nil, config, kubeconfig), 0o600); err != nil {
		return err
	}
	var err error
	s.scheduler, err = etcdtest.StartProcess(dir, binary, "--config="+settings, "--secure-port=0")
	return err
}
