// Package placement computes which pods kube-scheduler would place on which nodes, without a
// cluster. It is pure and deterministic.
//
// It models the scheduler with its default settings. A node accepts a pod if the pod tolerates its
// taints and selects it by node selector and required node affinity, if CPU, memory, extended
// resources and the number of pods suffice, and if no hard
// topology spread rule forbids it. Among these nodes, the one with the highest score gets the pod:
//
//	LeastAllocated + BalancedAllocation + 2 × PodTopologySpread + 3 × TaintToleration
//
// A workload without spread rules has the scheduler's default ones, like the pods of a ReplicaSet or
// StatefulSet. With 100 nodes or more, the scheduler only compares a part of the nodes with room,
// and continues with the next part for the next pod. This package does the same, and then gives a
// pod to each of the best sixteenth of them. Among nodes with the same score, the choice is random:
// the results are meant to hold for every choice that the scheduler may make.
//
// Not modeled are affinity between pods, preferred node affinity, priorities and preemption, volumes,
// and ports. Callers must consider them where they matter.
//
// # What a result promises
//
// DaemonSets are placed first, then the pods that are already running, on their nodes, and then the
// rest. How many of the rest fit depends on the order in which they are submitted, and on chance.
// The result is exact if only one workload is left to place and it has at most one hard rule.
// Otherwise
//
//	placed = min over orders of (pods placed + slack − margin), at most the requested number
//
// The margin is a percentage, rounded up, of the placed pods that were not running before: 1 %, or
// 2 % after a loss, or 3 % after a loss if a pod requests more than an eighth of the CPU or memory
// of a node that accepts it. Slack only counts if all pods are placed: it is the number of further
// pods of each workload that would fit. Pods that fit easily are therefore all promised, and pods
// that barely fit are not.
//
// The orders are some standard ones (as given, by size, by the ratio of CPU to memory, mixed) and, if
// the budget allows, up to 400 variations of the worst order so far. Each of the twelve worst orders
// is repeated ten times with other random choices, and the worst outcome of these counts, because
// the single worst result of 400 is mostly due to chance. The margin covers orders that were not
// tried.
//
// The outcome of one order varies by some percent, and rarely by 10 % or more, depending on the choice
// among equal nodes. A result that holds for every order and every choice is therefore below the
// usual outcome. No margin makes it certain. It was tested in simulations with 574 random sets in
// which no pod requests more than an eighth of the smallest node ("small pods"), and with 573 sets of
// pods of any size. Each set has 150 to 400 pods, 5 to 16 nodes and a master, and was submitted 153
// times, in the worst orders found and in random ones. The result was higher than the lowest number
// of placed pods in
//
//	small pods        no set                  after the loss of a node: 1 set, by 3 of 160 pods
//	pods of any size  2 sets, by 2 pods each  after the loss of a node: 2 sets, by 1 and 2 pods
//
// and otherwise at most 2.1 % below it; after the loss of a node at most 3.5 %, or 5 % with pods of
// any size. In the first three of the 153 submissions (the worst order, the worst order for the loss,
// and a random one) it was never too high. The lowest number of these three was more than 5 % above
// the result in 8 sets of small pods, and more than 10 % above it in 2 sets of pods of any size.
//
// Hard spread rules are an exception if several workloads have one, or if their domains are hosts. A
// full domain then stops such a workload everywhere. Whether this happens early or late is chance,
// and the number of placed pods varies by a third between runs. The result is the lower end.
//
// After a loss, pods on other nodes stay. The lost pods, and those that had no node before, are
// submitted again, in many orders, to each of the four worst placements found before the loss and to
// those of the standard orders, because the worst case after a loss can differ from that before. If
// the budget allows many tries, each of the four is used with its ten random outcomes.
package placement
