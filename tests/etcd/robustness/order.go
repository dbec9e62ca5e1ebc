package main

// etcd's validators need the writes in the order in which they took effect, and skip watches and old
// reads without it. etcd's own tests read that order from its log files. Here each revision that the
// witness saw is matched with a request that causes the same changes in etcd's model. A wrong match
// cannot hide a fault: the validators then find answers that do not fit the order.

import (
	"fmt"
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

func requestOf(operation porcupine.Operation) model.EtcdRequest {
	return operation.Input.(model.EtcdRequest)
}

func responseOf(operation porcupine.Operation) model.MaybeEtcdResponse {
	return operation.Output.(model.MaybeEtcdResponse)
}

func failed(operation porcupine.Operation) bool { return responseOf(operation).Error != "" }

func changesBetween(before, after model.EtcdState) changes {
	found := changes{}
	for _, key := range after.Keys {
		_, existed := before.GetValue(key)
		if value, exists := after.GetValue(key); exists && value.ModRevision == after.Revision {
			found[key] = value.Value
		} else if existed && !exists {
			found[key] = model.ValueOrHash{}
		}
	}
	return found
}

// causeOf finds the request that made the revision after state. An answered request is preferred to
// a failed one, and a transaction to a revoke, which may have found its keys deleted already.
func causeOf(state model.EtcdState, operations []porcupine.Operation, seen *witness) (model.EtcdRequest, error) {
	revision := state.Revision + 1
	for _, withError := range []bool{false, true} {
		for _, kind := range []model.RequestType{model.Txn, model.LeaseRevoke} {
			for _, operation := range operations {
				request, response := requestOf(operation), responseOf(operation)
				if request.Type != kind || failed(operation) != withError || operation.Call > seen.times[revision].Nanoseconds() ||
					(!withError && response.Revision != revision) {
					continue
				}
				next, expected := state.Step(request)
				if next.Revision == revision && (withError || model.Match(expected, response)) &&
					maps.Equal(changesBetween(state, next), seen.changes[revision]) {
					return request, nil
				}
			}
		}
	}
	return model.EtcdRequest{}, fmt.Errorf("no request explains revision %d, with the events %v", revision, seen.changes[revision])
}

// orderOfWrites returns all grants, the request of each revision, and the compactions that failed
// and so may have taken effect.
func orderOfWrites(reports []report.ClientReport, seen *witness) ([]model.EtcdRequest, error) {
	var operations []porcupine.Operation
	for _, one := range reports {
		operations = append(operations, one.KeyValue...)
	}
	state := model.DeterministicModel(model.ModelKeys(operations)).Init().(model.EtcdState)
	var writes, compactions []model.EtcdRequest
	for _, operation := range operations {
		if request := requestOf(operation); request.Type == model.LeaseGrant && !failed(operation) {
			writes = append(writes, request)
			state, _ = state.Step(request)
		} else if request.Type == model.Compact && failed(operation) {
			compactions = append(compactions, request)
		}
	}
	for state.Revision < seen.revision() {
		request, err := causeOf(state, operations, seen)
		if err != nil {
			return nil, err
		}
		writes = append(writes, request)
		state, _ = state.Step(request)
	}
	return append(writes, compactions...), nil
}

// dropLostPuts removes the failed transactions with a put that are not among the writes. They had no
// effect, but the validators assume one if any other request deleted a key that they delete.
func dropLostPuts(reports []report.ClientReport, writes []model.EtcdRequest) {
	written := map[*model.TxnRequest]bool{}
	for _, request := range writes {
		written[request.Txn] = true
	}
	isPut := func(operation model.EtcdOperation) bool { return operation.Type == model.PutOperation }
	for index := range reports {
		reports[index].KeyValue = slices.DeleteFunc(reports[index].KeyValue, func(operation porcupine.Operation) bool {
			txn := requestOf(operation).Txn
			return failed(operation) && txn != nil && !written[txn] && slices.ContainsFunc(txn.AllOperations(), isPut)
		})
	}
}
