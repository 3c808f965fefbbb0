package bufferpool

import (
	"slices"
	"sync"
	"time"
)

// Hooks are functions and options set by the owner of a pool. The zero value has none.
type Hooks struct {
	// OnPressure is called on the goroutine of a Get that is about to wait, without locks, so that the owner can have the oldest
	// batches be sent. It must not block.
	OnPressure func()
	// Poison overwrites memory when it is returned, and panics if it was written to after that. It is for tests, because it reads
	// or writes each slab completely both times.
	Poison bool
}

// Stats has the state of a pool and its counters.
type Stats struct {
	Total     int64         // buffer.memory in bytes
	Used      int64         // bytes charged to accounts
	Held      int64         // bytes in all arenas, used or not
	Waiters   int           // calls of Get that are waiting now
	Waits     uint64        // calls of Get that had to wait
	WaitTime  time.Duration // total waiting time of all calls of Get, including those that are waiting now
	WaitAge   time.Duration // of the call of Get that has been waiting longest
	Exhausted uint64        // calls of Get that returned a TimeoutError
}

// AccountStats is the state of an account in bytes.
type AccountStats struct {
	Used  int64
	Share int64 // guaranteed
}

// Pool is a limited amount of memory that is shared by several accounts. Its methods are safe for concurrent use.
type Pool struct {
	total   int64
	hooks   Hooks
	waiters sync.Pool // unused waiters

	mu struct {
		sync.Mutex
		accounts      map[int32]*Account
		spare         *Account
		brokers       int                  // number of brokers with a share
		shared        int64                // memory that belongs to no share
		used          int64                // sum of all accounts' used bytes
		sharedUsed    int64                // sum of the used bytes that exceed the accounts' shares
		waiting       []*Account           // accounts with waiters, in the order of their turns
		waitingTopics []*Topic             // topics with waiters
		reserved      reservation          // by the waiting accounts
		freeLists     [classCount][]*arena // by the class of the arenas' largest free slab
		closed        bool
		stats         Stats // the counters and Held
	}
}

// New returns a pool of total bytes (buffer.memory), rounded up to a whole KiB. Memory is allocated only when it is needed. Until
// SetAccounts is called, NoLeader is the only account with a share.
func New(total int64, hooks Hooks) *Pool {
	p := &Pool{total: roundUpToSlabs(total, Class1K), hooks: hooks}
	p.mu.accounts = make(map[int32]*Account)
	p.mu.spare = p.accountLocked(Spare)
	p.SetAccounts(nil)
	return p
}

// Account returns the account of a broker, or NoLeader's or Callbacks'. An account that was not passed to SetAccounts has no
// share and uses only the shared half.
func (p *Pool) Account(id int32) *Account {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.accountLocked(id)
}

func (p *Pool) accountLocked(id int32) *Account {
	a := p.mu.accounts[id]
	if a == nil {
		a = &Account{id: id}
		p.mu.accounts[id] = a
	}
	return a
}

// spare32nds is the part of the pool that Spare has.
const spare32nds = 3

// SetAccounts sets the accounts that have a share. It must be called whenever the brokers that are written to change. NoLeader
// always has a share. Half of the pool, less the share of Spare, is divided into equal shares for the brokers, in whole KiB. If there are
// brokers, NoLeader and Callbacks have at most a 32nd of the pool each; above 1 MiB a 64th, since these shares mostly lie idle. An account
// that has lost its share keeps its memory until that is returned, as part of the shared half.
func (p *Pool) SetAccounts(ids []int32) {
	named := slices.Concat(ids, []int32{NoLeader})
	slices.Sort(named)
	named = slices.Compact(named)

	var spare int64
	if slices.Contains(named, Spare) {
		named = without(named, Spare)
		spare = p.total / 32 * spare32nds &^ 1023
	}

	guaranteed := p.total/2 - spare
	others, _ := slices.BinarySearch(named, 0) // ids below 0 are not brokers
	brokers := len(named) - others
	reserve := guaranteed / int64(len(named)) &^ 1023
	if brokers > 0 {
		reserve = min(reserve, min(p.total/32, max(1<<20, p.total/64))&^1023)
	}
	share := (guaranteed - reserve*int64(others)) / int64(max(brokers, 1)) &^ 1023

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.mu.accounts {
		a.share = 0
	}
	for i, id := range named {
		if i < others {
			p.accountLocked(id).share = reserve
		} else {
			p.accountLocked(id).share = share
		}
	}
	p.mu.spare.share = spare
	p.mu.brokers = brokers
	p.mu.shared = p.total - spare - reserve*int64(others) - share*int64(brokers)

	p.mu.sharedUsed = 0
	for _, a := range p.mu.accounts {
		p.mu.sharedUsed += a.sharedBytesUsed()
	}
	p.serveWaitersLocked()
}

// TryGet returns a chain of slabs with room for the given number of bytes of a topic, charged to a or else to Spare. It returns nil if there is not enough
// memory now, if others wait for it, or if the pool is closed. It never waits. The slabs are of class hint or larger, and less
// than one slab of class hint is wasted. If the account's share is too small for that, the slabs are smaller.
func (p *Pool) TryGet(a *Account, t *Topic, bytes int, hint SizeClass) *Slab {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.closed || int64(bytes) > p.total {
		return nil
	}

	if len(a.waiters) == 0 {
		if chain := p.allocateLocked(a, t, int64(bytes), hint); chain != nil {
			return chain
		}
	}
	if t == nil || len(t.waiters) > 0 {
		return nil
	}
	return p.allocateSpareLocked(t, int64(bytes), hint)
}

// ExhaustedError returns the error for a request for which TryGet found no memory, after any earlier waits of its caller.
func (p *Pool) ExhaustedError(a *Account, bytes int, waited time.Duration) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.timeoutErrorLocked(a, int64(bytes), waited)
}

func (p *Pool) timeoutErrorLocked(a *Account, wanted int64, waited time.Duration) *TimeoutError {
	return &TimeoutError{Wanted: wanted, Waited: waited, Used: p.mu.used, Total: p.total, Account: a.id, AccountUsed: a.used}
}

// Put returns all slabs of the chain to the pool and credits their accounts. chain may be nil. The memory may be handed to a
// waiter before Put returns, so the caller must not read or write it any more.
func (p *Pool) Put(chain *Slab) {
	if chain == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for s := chain; s != nil; s = s.Next {
		p.putLocked(s)
	}
	p.serveWaitersLocked()
}

// ReleaseUnusedTail returns the unused end of a slab to the pool if it has 16 KiB or more. Nothing may be appended to the slab afterwards.
func (p *Pool) ReleaseUnusedTail(s *Slab) {
	kept := int(roundUpToSlabs(int64(len(s.Buf)), Class1K))
	if cap(s.Buf)-kept < Class16K.Bytes() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	first := s.first + uint8(kept>>10)
	tail := Slab{Buf: s.Buf[kept:kept], account: s.account, topic: s.topic, arena: s.arena, first: first}
	s.Buf = s.Buf[:len(s.Buf):kept]
	p.putLocked(&tail)
	p.serveWaitersLocked()
}

// HasWaiters reports whether a call of Get is waiting.
func (p *Pool) HasWaiters() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.mu.waiting) > 0
}

// Close ends every wait with ErrClosed and rejects further requests. Slabs may still be returned.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.closed = true
	for len(p.mu.waiting) > 0 {
		p.wakeWaiterLocked(p.mu.waiting[0].waiters[0], nil)
	}
}

// Stats returns a consistent state of the pool.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.mu.stats
	s.Total, s.Used = p.total, p.mu.used
	for _, a := range p.mu.waiting {
		for _, w := range a.waiters {
			waited := time.Since(w.began)
			s.WaitTime += waited
			s.WaitAge = max(s.WaitAge, waited)
		}
	}
	return s
}

// AccountStats returns the state of an account.
func (p *Pool) AccountStats(a *Account) AccountStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return AccountStats{Used: a.used, Share: a.share}
}
