package server_test

import "time"

// slowDeaths returns the rows whose version kills its clients so late that their ends could pass for routine.
func slowDeaths() []promise {
	return []promise{
		{name: "beside-a-short-job", check: shortJobExcusesNoCrash, rollsOut: true, restartAfter: time.Second},
		{name: "workers-in-turn", check: availableInstanceExcusesNoCrash, rollsOut: true, restartAfter: time.Second},
	}
}

// A job of 5 s and consumers that were replaced after 130 s report the same name. That does not make 10 s a usual life
// for the consumers.
func shortJobExcusesNoCrash(c *cell) {
	c.newListener(20, 25*time.Second).start(5 * time.Second)
	startConsumers := func(firstHost int) (consumers []*modelProgram) {
		for n := range 4 {
			p := c.newListener(firstHost+n, c.row.restartAfter)
			p.survives = 10 * time.Second
			p.start(forever)
			consumers = append(consumers, p)
		}
		return consumers
	}
	replaced := startConsumers(1)
	time.Sleep(130 * time.Second)
	startConsumers(11)
	for _, p := range replaced {
		p.terminate()
	}
	time.Sleep(time.Minute)
	c.rollOut(50, defaultHold, deadlyContent).wantFailure(30*time.Second, "rolled back")
}

// Workers that have never ended before crash one by one, as with a leak, while the others keep the instance available.
func availableInstanceExcusesNoCrash(c *cell) {
	const hosts, total = 2, 8
	for n := range total {
		p := c.newProvider(1 + n%hosts)
		p.survives = time.Duration(15+2*n) * time.Second
		p.start(forever)
	}
	c.startCaller()
	time.Sleep(warmUp)
	c.rollOut(50, defaultHold, deadlyContent).wantFailure(time.Minute, "rolled back")
}
