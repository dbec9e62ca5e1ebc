// Follows the ConfigMaps of the namespace default as a controller does, with the kubeconfig that its
// argument names. For each line of its input, it prints their names and resource versions as JSON.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"os"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

func main() {
	configuration, err := clientcmd.BuildConfigFromFlags("", os.Args[1])
	if err != nil {
		panic(err)
	}
	kind := schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	maps := dynamic.NewForConfigOrDie(configuration).Resource(kind).Namespace("default")
	informer := cache.NewSharedInformer(&cache.ListWatch{
		ListWithContextFunc: func(all context.Context, options meta.ListOptions) (runtime.Object, error) {
			return maps.List(all, options)
		},
		WatchFuncWithContext: maps.Watch,
	}, &unstructured.Unstructured{}, 0)
	go informer.RunWithContext(context.Background())
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		versions := map[string]string{}
		for _, each := range informer.GetStore().List() {
			object := each.(meta.Object)
			versions[object.GetName()] = object.GetResourceVersion()
		}
		if err := json.NewEncoder(os.Stdout).Encode(versions); err != nil {
			panic(err)
		}
	}
}
