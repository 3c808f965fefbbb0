package topiccopy

import (
	"context"
	"sync"
	"time"
)

// joinInterval is how often a followed copy looks for new topics.
const joinInterval = 5 * time.Second

func (j *Job) takesNewTopics() bool { return j.config.Follow && len(j.config.Topics) > 0 }

// startJoining plans the topics that match later. Next begins them. Each has a goroutine, so that none waits for another.
func (j *Job) startJoining(ctx context.Context) {
	ctx, j.stopBackground = context.WithCancel(ctx)
	j.joining = make(chan *topicCopy)

	known := make(map[string]bool)
	for _, c := range j.topics {
		known[c.source] = true
	}

	j.background.Go(func() {
		defer j.config.Recover()
		var planning sync.WaitGroup
		defer planning.Wait()

		for sleep(ctx, joinInterval) {
			names, _ := j.matchingTopics(ctx) // the reading reports what is wrong with the cluster
			for _, name := range names {
				if !known[name] {
					known[name] = true
					planning.Go(func() { j.planJoining(ctx, name) })
				}
			}
		}
	})
}

func (j *Job) planJoining(ctx context.Context, name string) {
	defer j.config.Recover()

	c := j.newTopicCopy(name, name)
	for _, step := range []func(context.Context) error{c.describeSource, c.plan, c.createTarget} {
		if c.planErr = step(ctx); c.planErr != nil {
			break
		}
	}

	select {
	case j.joining <- c:
	case <-ctx.Done():
	}
}

// beginJoined begins the topics that were planned since its last call.
func (j *Job) beginJoined() {
	for {
		select {
		case c := <-j.joining:
			j.topics = append(j.topics, c)
			j.begin(c)
			if c.planErr == nil {
				j.config.Inform("the new topic " + c.source + " is copied too")
			}
		default:
			return
		}
	}
}

// sleep reports whether the time has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
