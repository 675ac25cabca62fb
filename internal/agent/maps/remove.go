package maps

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard"
)

// An agent that drops a map from its settings keeps the files, since they may be the only copy, and the map waits for them. An operator
// removes them through any agent, which passes that on as a request. Clients of the HTTP API can send queries, but no requests.

const (
	// filesTopic is the topic on which an agent answers a filesRequest with [api.MapFiles], as JSON.
	filesTopic = "hearsay/maps/files"
	// filesPatience is how long all agents have for their answers. It ends before the default timeout of a command.
	filesPatience = 15 * time.Second
	// filesAtOnce is how many such requests an agent sends, or answers, at once.
	filesAtOnce = 64
)

type filesRequest struct {
	Map    string
	Remove bool
}

// Remove deletes the files of a map at some agents, unless they hold it. Without any IDs it deletes nothing, and returns all members
// that have files. The result is ordered by name. Errors: [ErrUnknown] for a name that no agent could hold.
func (s *Maps) Remove(ctx context.Context, name string, ids []string) ([]api.MapFiles, error) {
	if !validName.MatchString(name) {
		return nil, fmt.Errorf("map %.100q: %w", name, ErrUnknown)
	}
	ctx, cancel := context.WithTimeout(ctx, filesPatience)
	defer cancel()
	request := filesRequest{Map: name, Remove: len(ids) > 0}
	members, holders, agents := s.node.Members(), s.recordedHolders(name), s.node.MetaByMember(services.VersionKey)
	all := make([]api.MapFiles, len(members))
	turns := make(chan struct{}, filesAtOnce)
	var asking sync.WaitGroup
	for i, m := range members {
		wasAgent, isRecorded := holders[m.ID]
		switch {
		case request.Remove && !slices.Contains(ids, m.ID.String()):
		case m.Self:
			all[i] = s.files(request)
		case isRecorded && !m.Live():
			all[i].State = api.MapFilesAway
		case isRecorded && !wasAgent:
			all[i].State = api.MapFilesHeld
		case isRecorded, agents[m.ID] != nil, request.Remove:
			turns <- struct{}{}
			asking.Go(func() {
				defer func() { <-turns }()
				var err error
				all[i], err = s.askForFiles(ctx, m.ID, request)
				if err != nil && (isRecorded || request.Remove) { // no map waits for another agent
					all[i] = api.MapFiles{State: api.MapFilesFailed, Error: err.Error()}
				}
			})
		}
	}
	asking.Wait()
	for i, m := range members {
		all[i].Member, all[i].ID = m.Name, m.ID.String()
	}
	all = slices.DeleteFunc(all, func(f api.MapFiles) bool { return f.State == "" })
	slices.SortFunc(all, func(a, b api.MapFiles) int { return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.ID, b.ID)) })
	return all, nil
}

// recordedHolders returns the members for whose files a map would wait, and whether each has held it as an agent.
func (s *Maps) recordedHolders(name string) map[member.NodeID]bool {
	holders := map[member.NodeID]bool{}
	for fact := range door.ShardFacts(s.node).All() {
		var held sharding.HolderFact
		if json.Unmarshal([]byte(fact.Value), &held) == nil && held.Map == name && held.Disk != 0 {
			holders[held.ID] = held.Agent
		}
	}
	return holders
}

func (s *Maps) askForFiles(ctx context.Context, id member.NodeID, request filesRequest) (files api.MapFiles, _ error) {
	payload, _ := json.Marshal(request) // it always encodes
	answer, err := s.node.Request(ctx, id, filesTopic, payload)
	if errors.Is(err, hearsay.ErrNoHandler) {
		return files, errors.New("the agent is still starting, or its release cannot remove maps")
	}
	if err != nil {
		return files, err
	}
	err = json.Unmarshal(answer, &files)
	return files, err
}

// AnswerRemovals serves the calls of [Maps.Remove] at other agents, until ctx ends.
func (s *Maps) AnswerRemovals(ctx context.Context) {
	door.Inside.HandleMethod(door.WithoutDebt(ctx), s.node, filesTopic, filesAtOnce, func(_ context.Context, q hearsay.Question) ([]byte, error) {
		var request filesRequest
		if err := json.Unmarshal(q.Payload, &request); err != nil {
			return nil, err
		}
		return json.Marshal(s.files(request))
	})
}

// files describes this agent's files of a map, and removes them if it is asked to. The state is empty if there is nothing to remove.
func (s *Maps) files(request filesRequest) api.MapFiles {
	paths, err := inside.Files(s.node, request.Map)
	files := api.MapFiles{Paths: paths, Bytes: sizeOf(paths)}
	_, isRecorded := s.recordedHolders(request.Map)[s.node.Self().ID] // the map also waits for files that were deleted by hand
	isConfigured := slices.ContainsFunc(s.shares, func(one *share) bool { return one.Name == request.Map })
	switch {
	case isConfigured:
		files.State = api.MapFilesHeld
		return files
	case err != nil:
	case request.Remove:
		files.State, err = api.MapFilesRemoved, shard.Remove(s.node, request.Map)
	case len(paths) > 0 || isRecorded:
		files.State = api.MapFilesUnused
	}
	if err != nil {
		files.State, files.Error = api.MapFilesFailed, err.Error()
	}
	if files.State == api.MapFilesRemoved {
		s.node.Logger().Info("removed the files of a map, by an operator's decision", "map", request.Map, "bytes", files.Bytes)
	}
	return files
}

// sizeOf returns the size of the files below some directories, as far as it can read them.
func sizeOf(dirs []string) (bytes int64) {
	for _, dir := range dirs {
		_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			info, err := entry.Info()
			if err == nil {
				bytes += info.Size()
			}
			return err
		})
	}
	return bytes
}
