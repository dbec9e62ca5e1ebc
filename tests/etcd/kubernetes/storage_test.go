package kubernetes

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	etcdfeature "k8s.io/apiserver/pkg/storage/feature"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/util/feature"
)

var (
	endpoints = flag.String("endpoints", "", "addresses of an empty store, separated by commas")
	chosen    = flag.String("case", "", "the case to run; without it, the names of all are printed")
)

type testCase func(*testing.T, *store)

// plain makes a case of a function that needs nothing but the store.
func plain[Store any](function func(context.Context, *testing.T, Store)) testCase {
	return func(t *testing.T, s *store) { function(t.Context(), t, any(s).(Store)) }
}

func list(t *testing.T, s *store) {
	suite.RunTestList(t.Context(), t, s, s.compact, false, s.lists)
	streamed := s.reads.GetStreamReadsAndReset() > 0
	require.Equal(t, feature.DefaultFeatureGate.Enabled(features.EtcdRangeStream), streamed)
}

func consistentList(t *testing.T, s *store) {
	suite.RunTestConsistentList(t.Context(), t, s, s.nextRevision, false, true, false)
}

// A name is that of a function of the suite, and may have these endings:
//
//	-paged      lists use Range, not RangeStream
//	-corrupt    corrupt objects may be deleted
//	-unwatched  the store does not watch for compactions, which would add to the counted reads
//	-progress   the server must report the progress of a watch every second
var cases = map[string]testCase{
	"RunSendInitialEventsBackwardCompatibility":  plain(suite.RunSendInitialEventsBackwardCompatibility),
	"RunTestClusterScopedWatch":                  plain(suite.RunTestClusterScopedWatch),
	"RunTestConditionalDelete":                   plain(suite.RunTestConditionalDelete),
	"RunTestCreateWithKeyExist":                  plain(suite.RunTestCreateWithKeyExist),
	"RunTestCreateWithTTL":                       plain(suite.RunTestCreateWithTTL),
	"RunTestDelayedWatchDelivery":                plain(suite.RunTestDelayedWatchDelivery),
	"RunTestDeleteTriggerWatch":                  plain(suite.RunTestDeleteTriggerWatch),
	"RunTestDeleteWithConflict":                  plain(suite.RunTestDeleteWithConflict),
	"RunTestDeleteWithSuggestion":                plain(suite.RunTestDeleteWithSuggestion),
	"RunTestDeleteWithSuggestionAndConflict":     plain(suite.RunTestDeleteWithSuggestionAndConflict),
	"RunTestDeleteWithSuggestionOfDeletedObject": plain(suite.RunTestDeleteWithSuggestionOfDeletedObject),
	"RunTestGet":                                              plain(suite.RunTestGet),
	"RunTestGetListRecursivePrefix":                           plain(suite.RunTestGetListRecursivePrefix),
	"RunTestGuaranteedUpdateWithConflict":                     plain(suite.RunTestGuaranteedUpdateWithConflict),
	"RunTestGuaranteedUpdateWithSuggestionAndConflict":        plain(suite.RunTestGuaranteedUpdateWithSuggestionAndConflict),
	"RunTestGuaranteedUpdateWithTTL":                          plain(suite.RunTestGuaranteedUpdateWithTTL),
	"RunTestKeySchema":                                        plain(suite.RunTestKeySchema),
	"RunTestListPaging":                                       plain(suite.RunTestListPaging),
	"RunTestNamespaceScopedList":                              plain(suite.RunTestNamespaceScopedList),
	"RunTestNamespaceScopedWatch":                             plain(suite.RunTestNamespaceScopedWatch),
	"RunTestOptionalWatchBookmarksWithCorrectResourceVersion": plain(suite.RunTestOptionalWatchBookmarksWithCorrectResourceVersion),
	"RunTestPreconditionalDeleteWithOnlySuggestionPass":       plain(suite.RunTestPreconditionalDeleteWithOnlySuggestionPass),
	"RunTestPreconditionalDeleteWithSuggestion":               plain(suite.RunTestPreconditionalDeleteWithSuggestion),
	"RunTestUnconditionalDelete":                              plain(suite.RunTestUnconditionalDelete),
	"RunTestValidateDeletionWithOnlySuggestionValid":          plain(suite.RunTestValidateDeletionWithOnlySuggestionValid),
	"RunTestValidateDeletionWithSuggestion":                   plain(suite.RunTestValidateDeletionWithSuggestion),
	"RunTestWatch":                                            plain(suite.RunTestWatch),
	"RunTestWatchContextCancel":                               plain(suite.RunTestWatchContextCancel),
	"RunTestWatchDeleteEventObjectHaveLatestRV":               plain(suite.RunTestWatchDeleteEventObjectHaveLatestRV),
	"RunTestWatchFromNonZero":                                 plain(suite.RunTestWatchFromNonZero),
	"RunTestWatchInitializationSignal":                        plain(suite.RunTestWatchInitializationSignal),
	"RunTestWatcherTimeout":                                   plain(suite.RunTestWatcherTimeout),

	"RunTestGuaranteedUpdateChecksStoredData": plain(suite.RunTestGuaranteedUpdateChecksStoredData),
	"RunTestListResourceVersionMatch":         plain(suite.RunTestListResourceVersionMatch),
	"RunTestTransformationFailure":            plain(suite.RunTestTransformationFailure),
	"RunTestWatchError":                       plain(suite.RunTestWatchError),
	"RunWatchErrorIsBlockingFurtherEvents":    plain(suite.RunWatchErrorIsBlockingFurtherEvents),

	"RunWatchSemantics":                           plain(suite.RunWatchSemantics),
	"RunWatchSemantics-paged":                     plain(suite.RunWatchSemantics),
	"RunWatchSemanticInitialEventsExtended":       plain(suite.RunWatchSemanticInitialEventsExtended),
	"RunWatchSemanticInitialEventsExtended-paged": plain(suite.RunWatchSemanticInitialEventsExtended),
	"RunWatchListMatchSingle":                     plain(suite.RunWatchListMatchSingle),
	"RunWatchListMatchSingle-paged":               plain(suite.RunWatchListMatchSingle),

	"RunTestCreate": func(t *testing.T, s *store) {
		suite.RunTestCreate(t.Context(), t, s, s.checkStored)
	},
	"RunTestGuaranteedUpdate": func(t *testing.T, s *store) {
		suite.RunTestGuaranteedUpdate(t.Context(), t, s, s.checkStored)
	},
	"RunTestList":                 list,
	"RunTestList-paged":           list,
	"RunTestConsistentList":       consistentList,
	"RunTestConsistentList-paged": consistentList,
	"RunTestGetListNonRecursive": func(t *testing.T, s *store) {
		suite.RunTestGetListNonRecursive(t.Context(), t, s.nextRevision, s)
	},
	"RunTestListContinuation": func(t *testing.T, s *store) {
		suite.RunTestListContinuation(t.Context(), t, s, s.checkReads)
	},
	"RunTestListContinuationWithFilter": func(t *testing.T, s *store) {
		suite.RunTestListContinuationWithFilter(t.Context(), t, s, s.checkReads)
	},
	"RunTestListPaginationRareObject-unwatched": func(t *testing.T, s *store) {
		suite.RunTestListPaginationRareObject(t.Context(), t, s, s.checkReads)
	},
	"RunTestListInconsistentContinuation": func(t *testing.T, s *store) {
		suite.RunTestListInconsistentContinuation(t.Context(), t, s, s.compact)
	},
	"RunTestCompactRevision": func(t *testing.T, s *store) {
		suite.RunTestCompactRevision(t.Context(), t, s, s.nextRevision, s.compact)
	},
	"RunTestWatchFromZero": func(t *testing.T, s *store) {
		suite.RunTestWatchFromZero(t.Context(), t, s, s.compact)
	},
	"RunTestStats": func(t *testing.T, s *store) {
		suite.RunTestStats(t.Context(), t, s, s.codec, s.transformer, false)
	},
	"RunTestStats-sizes": func(t *testing.T, s *store) {
		require.NoError(t, s.EnableResourceSizeEstimation(s.keys))
		suite.RunTestStats(t.Context(), t, s, s.codec, s.transformer, true)
	},
	"RunOptionalTestProgressNotify-progress": func(t *testing.T, s *store) {
		suite.RunOptionalTestProgressNotify(t.Context(), t, s, s.nextRevision)
	},
	"RunTestWatchDispatchBookmarkEvents-progress": func(t *testing.T, s *store) {
		suite.RunTestWatchDispatchBookmarkEvents(t.Context(), t, s, false)
	},
	"RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError-corrupt": func(t *testing.T, s *store) {
		suite.RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError(t.Context(), t, s, s.codec.failing.Store)
	},
	"RunTestDeleteExpectedTransformOrDecodeError-corrupt-codec": func(t *testing.T, s *store) {
		suite.RunTestDeleteExpectedTransformOrDecodeError(t.Context(), t, s, s.codec.failing.Store)
	},
	"RunTestDeleteExpectedTransformOrDecodeError-corrupt-transformer": func(t *testing.T, s *store) {
		suite.RunTestDeleteExpectedTransformOrDecodeError(t.Context(), t, s, s.transformer.failing.Store)
	},
	"RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError-corrupt": func(t *testing.T, s *store) {
		suite.RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError(t.Context(), t, s)
	},
	"RunTestGetListWithErrorAggregation-corrupt": func(t *testing.T, s *store) {
		s.Interface = etcd3.NewStoreWithUnsafeCorruptObjectDeletion(s.Interface, pods)
		suite.RunTestGetListWithErrorAggregation(t.Context(), t, s, corruption())
	},
	"RunTestGetListWithoutErrorAggregation": func(t *testing.T, s *store) {
		suite.RunTestGetListWithoutErrorAggregation(t.Context(), t, s, corruption())
	},
	"RunTestWatchWithUnsafeDelete-corrupt": func(t *testing.T, s *store) {
		suite.RunTestWatchWithUnsafeDelete(t.Context(), t, s, corruption())
	},
}

func TestStorage(t *testing.T) {
	if *chosen == "" {
		fmt.Println(strings.Join(slices.Sorted(maps.Keys(cases)), "\n"))
		return
	}
	require.Contains(t, cases, *chosen)
	require.NoError(t, feature.DefaultMutableFeatureGate.SetFromMap(map[string]bool{
		string(features.EtcdRangeStream):                    !strings.Contains(*chosen, "-paged"),
		string(features.AllowUnsafeMalformedObjectDeletion): strings.Contains(*chosen, "-corrupt"),
		string(features.ListFromCacheSnapshot):              !strings.Contains(*chosen, "-unwatched"),
	}))
	cases[*chosen](t, newStore(t, strings.Split(*endpoints, ",")))
	require.True(t, etcdfeature.DefaultFeatureSupportChecker.Supports(storage.RangeStream), "the server refused RangeStream")
}
