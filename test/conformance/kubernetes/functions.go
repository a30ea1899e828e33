package kubernetes

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	support "k8s.io/apiserver/pkg/storage/feature"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/util/feature"
)

type function func(context.Context, *testing.T, *fixture)

// plain adapts a function that needs only the store, as any of the interfaces that a fixture implements.
func plain[Store any](run func(context.Context, *testing.T, Store)) function {
	return func(ctx context.Context, t *testing.T, f *fixture) { run(ctx, t, any(f).(Store)) }
}

// functions holds every exported test but RunTestOptionalWatchBookmarksWithCorrectResourceVersion, which is for the
// API server's watch cache.
var functions = map[string]function{
	"RunSendInitialEventsBackwardCompatibility":         plain(suite.RunSendInitialEventsBackwardCompatibility),
	"RunTestClusterScopedWatch":                         plain(suite.RunTestClusterScopedWatch),
	"RunTestConditionalDelete":                          plain(suite.RunTestConditionalDelete),
	"RunTestCreateWithKeyExist":                         plain(suite.RunTestCreateWithKeyExist),
	"RunTestCreateWithTTL":                              plain(suite.RunTestCreateWithTTL),
	"RunTestDelayedWatchDelivery":                       plain(suite.RunTestDelayedWatchDelivery),
	"RunTestDeleteTriggerWatch":                         plain(suite.RunTestDeleteTriggerWatch),
	"RunTestDeleteWithConflict":                         plain(suite.RunTestDeleteWithConflict),
	"RunTestDeleteWithSuggestion":                       plain(suite.RunTestDeleteWithSuggestion),
	"RunTestDeleteWithSuggestionAndConflict":            plain(suite.RunTestDeleteWithSuggestionAndConflict),
	"RunTestDeleteWithSuggestionOfDeletedObject":        plain(suite.RunTestDeleteWithSuggestionOfDeletedObject),
	"RunTestGet":                                        plain(suite.RunTestGet),
	"RunTestGetListRecursivePrefix":                     plain(suite.RunTestGetListRecursivePrefix),
	"RunTestGuaranteedUpdateChecksStoredData":           plain(suite.RunTestGuaranteedUpdateChecksStoredData),
	"RunTestGuaranteedUpdateWithConflict":               plain(suite.RunTestGuaranteedUpdateWithConflict),
	"RunTestGuaranteedUpdateWithSuggestionAndConflict":  plain(suite.RunTestGuaranteedUpdateWithSuggestionAndConflict),
	"RunTestGuaranteedUpdateWithTTL":                    plain(suite.RunTestGuaranteedUpdateWithTTL),
	"RunTestKeySchema":                                  plain(suite.RunTestKeySchema),
	"RunTestListPaging":                                 plain(suite.RunTestListPaging),
	"RunTestListResourceVersionMatch":                   plain(suite.RunTestListResourceVersionMatch),
	"RunTestNamespaceScopedList":                        plain(suite.RunTestNamespaceScopedList),
	"RunTestNamespaceScopedWatch":                       plain(suite.RunTestNamespaceScopedWatch),
	"RunTestPreconditionalDeleteWithOnlySuggestionPass": plain(suite.RunTestPreconditionalDeleteWithOnlySuggestionPass),
	"RunTestPreconditionalDeleteWithSuggestion":         plain(suite.RunTestPreconditionalDeleteWithSuggestion),
	"RunTestTransformationFailure":                      plain(suite.RunTestTransformationFailure),
	"RunTestUnconditionalDelete":                        plain(suite.RunTestUnconditionalDelete),
	"RunTestValidateDeletionWithOnlySuggestionValid":    plain(suite.RunTestValidateDeletionWithOnlySuggestionValid),
	"RunTestValidateDeletionWithSuggestion":             plain(suite.RunTestValidateDeletionWithSuggestion),
	"RunTestWatch":                                      plain(suite.RunTestWatch),
	"RunTestWatchContextCancel":                         plain(suite.RunTestWatchContextCancel),
	"RunTestWatchDeleteEventObjectHaveLatestRV":         plain(suite.RunTestWatchDeleteEventObjectHaveLatestRV),
	"RunTestWatchError":                                 plain(suite.RunTestWatchError),
	"RunTestWatchFromNonZero":                           plain(suite.RunTestWatchFromNonZero),
	"RunTestWatchInitializationSignal":                  plain(suite.RunTestWatchInitializationSignal),
	"RunTestWatcherTimeout":                             plain(suite.RunTestWatcherTimeout),
	"RunWatchErrorIsBlockingFurtherEvents":              plain(suite.RunWatchErrorIsBlockingFurtherEvents),
	"RunWatchListMatchSingle":                           plain(suite.RunWatchListMatchSingle),
	"RunWatchSemanticInitialEventsExtended":             plain(suite.RunWatchSemanticInitialEventsExtended),
	"RunWatchSemantics":                                 plain(suite.RunWatchSemantics),

	"RunOptionalTestProgressNotify": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunOptionalTestProgressNotify(ctx, t, f, f.raiseRevision)
	},
	"RunTestCompactRevision": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestCompactRevision(ctx, t, f, f.raiseRevision, f.compact)
	},
	"RunTestConsistentList": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestConsistentList(ctx, t, f, f.raiseRevision, false, true, false)
	},
	"RunTestCreate": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestCreate(ctx, t, f, f.checkStored)
	},
	"RunTestDeleteExpectedTransformOrDecodeError": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestDeleteExpectedTransformOrDecodeError(ctx, t, f, f.setUnreadable)
	},
	"RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError(ctx, t, f, f.setUnreadable)
	},
	"RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError(ctx, t, f)
	},
	"RunTestGetListNonRecursive": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestGetListNonRecursive(ctx, t, f.raiseRevision, f)
	},
	"RunTestGetListWithErrorAggregation": func(ctx context.Context, t *testing.T, f *fixture) {
		f.Interface = etcd3.NewStoreWithUnsafeCorruptObjectDeletion(f.Interface, pods)
		suite.RunTestGetListWithErrorAggregation(ctx, t, f, corruption(ctx))
	},
	"RunTestGetListWithoutErrorAggregation": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestGetListWithoutErrorAggregation(ctx, t, f, corruption(ctx))
	},
	"RunTestGuaranteedUpdate": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestGuaranteedUpdate(ctx, t, f, f.checkStored)
	},
	"RunTestList": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestList(ctx, t, f, f.compact, false, f.lists)
		require.Equal(t, feature.DefaultFeatureGate.Enabled(features.EtcdRangeStream), f.reads.GetStreamReadsAndReset() > 0)
		require.True(t, support.DefaultFeatureSupportChecker.Supports(storage.RangeStream), "lists fell back to Range")
	},
	"RunTestListContinuation": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestListContinuation(ctx, t, f, f.checkObjectsRead)
	},
	"RunTestListContinuationWithFilter": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestListContinuationWithFilter(ctx, t, f, f.checkObjectsRead)
	},
	"RunTestListInconsistentContinuation": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestListInconsistentContinuation(ctx, t, f, f.compact)
	},
	"RunTestListPaginationRareObject": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestListPaginationRareObject(ctx, t, f, f.checkObjectsRead)
	},
	"RunTestStats": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestStats(ctx, t, f, f.codec, f.prefixer, false)
	},
	"RunTestWatchDispatchBookmarkEvents": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestWatchDispatchBookmarkEvents(ctx, t, f, false)
	},
	"RunTestWatchFromZero": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestWatchFromZero(ctx, t, f, f.compact)
	},
	"RunTestWatchWithUnsafeDelete": func(ctx context.Context, t *testing.T, f *fixture) {
		suite.RunTestWatchWithUnsafeDelete(ctx, t, f, corruption(ctx))
	},
}
