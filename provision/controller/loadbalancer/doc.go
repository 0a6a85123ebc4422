// Package loadbalancer is the control loop that serves Services of type LoadBalancer on the BIG-IPs. It decides
// what each device is to have; package ltm writes it.
//
// An address is recorded in the virtual server on the device, then in the Service's status, and in a ConfigMap when it is
// freed. A new leader reads all three before it gives out any. Each device has its own queue. What the
// devices report goes to two more queues, which write to the API: one for finalizers and statuses, one for the
// readiness gates of pods.
package loadbalancer
