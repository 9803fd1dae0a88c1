package budget

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// peer is a client that notes when it is disconnected.
type peer struct {
	*Transfer
	gone atomic.Bool
}

func host(n byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, n}) }

// begin starts a transfer with size bytes.
func begin(b *Budget, kind Kind, who Client, size int64) (*peer, error) {
	p := &peer{}
	who.Disconnect = func() { p.gone.Store(true) }
	p.Transfer = b.NewTransfer(kind, who)
	p.Start()
	return p, p.Resize(size)
}

// fill begins transfers of 1 MiB until one is refused.
func fill(b *Budget, kind Kind, who Client) (peers []*peer, refusal error) {
	for {
		p, err := begin(b, kind, who, mib)
		if err != nil {
			return peers, err
		}
		peers = append(peers, p)
	}
}

func wideBudget() *Budget { return New(Limits{Bodies: 64 * mib, Answers: 64 * mib, Work: 40 * mib}) }

func TestShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := wideBudget()
		for _, step := range []struct {
			who     Client
			gets    int
			refusal string
		}{
			{Client{Address: host(1), Stranger: true}, 4 + 1, "small memory quota"},
			{Client{Address: host(2), Stranger: true}, 4, "small memory quota"},
			{Client{Address: host(3), Stranger: true}, 0, "small memory quota"},
			{Client{Address: host(4), User: "ann"}, 48, "The client 10.0.0.4 has reached its memory quota"},
			{Client{Address: host(1), User: "bob"}, 7, "http.max-body-memory"},
		} {
			time.Sleep(stallTime / 8)
			peers, refusal := fill(b, Bodies, step.who)
			if len(peers) != step.gets {
				t.Errorf("%+v got %d MiB, want %d", step.who, len(peers), step.gets)
			}
			wantRefusal(t, refusal, step.refusal)
		}
		want := []Consumer{{host(4), "ann", false, 48, 48 * mib}, {host(1), "bob", false, 7, 7 * mib}, {host(1), "", true, 5, 5 * mib}}
		if got := b.Usage()[Bodies].Consumers; !slices.Equal(got, want) {
			t.Errorf("got the consumers %v, want %v", got, want)
		}
	})
}

func TestOneTransferMayBeLarge(t *testing.T) {
	b := wideBudget()
	alone, err := begin(b, Bodies, Client{}, 100*mib)
	if err != nil {
		t.Errorf("the only body: %v", err)
	}
	alone.Release()
	stranger := Client{Stranger: true}
	for _, size := range []int64{30 * mib, mib} {
		if _, err := begin(b, Bodies, stranger, size); err != nil {
			t.Errorf("a stranger's body of %d bytes: %v", size, err)
		}
	}
	_, err = begin(b, Bodies, stranger, 5*mib)
	wantRefusal(t, err, "small memory quota")
}

// A fleet behind one proxy sends its credentials within its polls.
func TestArrivedRequestsLeaveTheShareOfStrangers(t *testing.T) {
	b := wideBudget()
	for n := range 40 {
		p, err := begin(b, Bodies, Client{Stranger: true}, mib)
		if err != nil {
			t.Fatalf("request %d: %v", n, err)
		}
		p.Arrived()
	}
}

func TestSharedPartsCountOnce(t *testing.T) {
	b := newBudget()
	list := make([]byte, 2*mib)
	var all []*Transfer
	for n := range 1000 {
		all = append(all, b.NewTransfer(Answers, Client{Address: host(byte(n % 2))}))
		if err := all[n].Count(list); err != nil {
			t.Fatalf("reader %d: %v", n, err)
		}
	}
	wantRefusal(t, b.NewTransfer(Answers, Client{}).Count(make([]byte, 2*mib)), "http.max-answer-memory")
	for _, each := range all {
		each.Release()
	}
	wantEmpty(t, b)
}

func TestStalledTransfersGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := wideBudget()
		var peers []*peer
		for n := range 4 {
			p, _ := begin(b, Bodies, Client{Address: host(byte(n))}, 16*mib)
			peers = append(peers, p)
			time.Sleep(time.Millisecond)
		}
		fast, complete, trickling, silent := peers[0], peers[1], peers[2], peers[3]
		complete.Arrived()
		for range 60 {
			time.Sleep(time.Second)
			fast.Moved(2 * minRate)
			trickling.Moved(1000)
		}
		for n, wantGone := range [][]*peer{{silent}, {silent, trickling}, {silent, trickling}} {
			_, err := begin(b, Bodies, Client{Address: host(9)}, 16*mib)
			if (err == nil) != (n < 2) {
				t.Errorf("newcomer %d: %v", n, err)
			}
			synctest.Wait()
			for i, p := range peers {
				if p.gone.Load() != slices.Contains(wantGone, p) {
					t.Errorf("after newcomer %d, client %d is disconnected: %v", n, i, p.gone.Load())
				}
			}
		}
	})
}

func TestStrangersDisconnectOnlyStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := wideBudget()
		user, _ := begin(b, Bodies, Client{User: "ann"}, mib)
		time.Sleep(time.Second)
		strangers, _ := fill(b, Bodies, Client{Stranger: true})
		time.Sleep(time.Minute)
		again, _ := fill(b, Bodies, Client{Stranger: true})
		synctest.Wait()
		if user.gone.Load() || !strangers[0].gone.Load() || len(again) != len(strangers) {
			t.Errorf("the user is gone: %v; strangers got %d MiB, then %d", user.gone.Load(), len(strangers), len(again))
		}
	})
}

// TestPushesWait has 100 subscribers that do not read, and one that does, at one address.
func TestPushesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := wideBudget()
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() {
				woken := make(chan struct{}, 1)
				push := b.NewPush(Client{}, func() { woken <- struct{}{} })
				for !push.Reserve(4*mib, false) {
					<-woken
				}
				gone := make(chan struct{})
				sent := b.NewTransfer(Answers, Client{Disconnect: func() { close(gone) }})
				defer sent.Release()
				sent.CountAnyway(make([]byte, 4*mib))
				push.Release()
				sent.Start()
				select {
				case <-gone:
				case <-time.After(time.Minute):
				}
			})
			synctest.Wait()
		}
		if u := b.Usage()[Answers]; u.Used != 36*mib || u.Waiting != 91 {
			t.Errorf("got %+v, want 9 pushes with memory", u)
		}
		reader := b.NewPush(Client{}, func() {})
		if reader.Reserve(4*mib, false) || !reader.Reserve(4*mib, true) {
			t.Error("a push must wait until its client has proved that it reads, and no longer")
		}
		reader.Release()
		all.Wait()
		if got := b.Usage()[Answers].Refused; got < 80 {
			t.Errorf("%d subscribers were disconnected", got)
		}
		wantEmpty(t, b)
	})
}

func TestTransfersAreNoStoredData(t *testing.T) {
	const limit = 100 * mib
	b := wideBudget()
	b.measured(limit, 40*mib)
	answers, _ := fill(b, Answers, Client{})
	buffers, _ := fill(b, Buffers, Client{})
	b.measured(limit, int64(40+len(answers)+len(buffers))*mib)
	if err := b.CheckGrowth(); err != nil || b.Stored() != 40*mib || len(buffers) == 0 {
		t.Errorf("%d bytes are stored beside %d buffers: %v", b.Stored(), len(buffers), err)
	}
}

func TestRandomTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := wideBudget()
		lists := [][]byte{make([]byte, mib), make([]byte, 3*mib), make([]byte, 9*mib)}
		var all sync.WaitGroup
		for seed := range uint64(200) {
			all.Go(func() {
				random := rand.New(rand.NewPCG(seed, 2))
				who := Client{Address: host(byte(seed % 3)), Stranger: seed%4 == 0, Disconnect: func() {}}
				transfer := b.NewTransfer(Answers, who)
				defer transfer.Release()
				push := b.NewPush(who, func() {})
				defer push.Release()
				steps := []func(){
					transfer.Start, transfer.Arrived,
					func() { _ = transfer.Resize(random.Int64N(8 * mib)) },
					func() { _ = transfer.Count(lists[random.IntN(len(lists))]) },
					func() { push.Reserve(1+random.Int64N(mib), random.IntN(2) == 0) },
				}
				for range 20 {
					time.Sleep(time.Duration(random.IntN(2000)) * time.Millisecond)
					steps[random.IntN(len(steps))]()
					if u := b.Usage()[Answers]; u.Used > u.Limit || u.Used < 0 {
						t.Errorf("seed %d: %+v", seed, u)
					}
				}
			})
		}
		all.Wait()
		wantEmpty(t, b)
	})
}
