package health

import "container/heap"

// queue holds the targets that wait for a probe, ordered by due time.
type queue struct{ byDue dueHeap }

// put adds t, or moves it after its due time has changed.
func (a *queue) put(t *target) {
	if t.place == nowhere {
		heap.Push(&a.byDue, t)
	} else {
		heap.Fix(&a.byDue, t.place)
	}
}

// remove removes t if it is in the queue.
func (a *queue) remove(t *target) {
	if t.place != nowhere {
		heap.Remove(&a.byDue, t.place)
	}
}

// next returns the target that is due first, or nil.
func (a *queue) next() *target {
	if len(a.byDue) == 0 {
		return nil
	}
	return a.byDue[0]
}

// nowhere is the index of a target that is not in the queue.
const nowhere = -1

// dueHeap implements [heap.Interface].
type dueHeap []*target

func (h dueHeap) Len() int           { return len(h) }
func (h dueHeap) Less(i, j int) bool { return h[i].due.Before(h[j].due) }

func (h dueHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i, j
}

func (h *dueHeap) Push(x any) {
	t := x.(*target) // only queue pushes, and only targets
	t.place = len(*h)
	*h = append(*h, t)
}

func (h *dueHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	t.place = nowhere
	return t
}
