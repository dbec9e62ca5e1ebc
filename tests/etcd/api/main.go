// Prints the fields and methods of etcd's API from its descriptors, in the form of
// `paxledger-etcd --describe-api`. With the argument `descriptors`, prints those instead, in base64.
package main

import (
	"encoding/base64"
	"fmt"
	"os"

	_ "go.etcd.io/etcd/api/v3/etcdserverpb"
	_ "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	_ "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	_ "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

func printFields(messages protoreflect.MessageDescriptors) {
	for index := range messages.Len() {
		message := messages.Get(index)
		for index := range message.Fields().Len() {
			field := message.Fields().Get(index)
			kind := field.Kind().String()
			if field.Message() != nil {
				kind = string(field.Message().FullName())
			}
			if field.IsList() {
				kind += " repeated"
			}
			fmt.Println(message.FullName(), field.Number(), field.Name(), kind)
		}
		printFields(message.Messages())
	}
}

func printMethods(services protoreflect.ServiceDescriptors) {
	for index := range services.Len() {
		service := services.Get(index)
		for index := range service.Methods().Len() {
			method := service.Methods().Get(index)
			fmt.Printf("rpc /%s/%s %s %s\n", service.FullName(), method.Name(), method.Input().FullName(), method.Output().FullName())
		}
	}
}

func printDescriptor(file protoreflect.FileDescriptor) bool {
	encoded, err := proto.Marshal(protodesc.ToFileDescriptorProto(file))
	if err != nil {
		panic(err)
	}
	fmt.Println(base64.StdEncoding.EncodeToString(encoded))
	return true
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == "descriptors" {
		protoregistry.GlobalFiles.RangeFiles(printDescriptor)
		return
	}
	for _, name := range []protoreflect.FullName{"etcdserverpb", "mvccpb", "authpb", "v3lockpb", "v3electionpb", "grpc.health.v1"} {
		protoregistry.GlobalFiles.RangeFilesByPackage(name, func(file protoreflect.FileDescriptor) bool {
			printFields(file.Messages())
			printMethods(file.Services())
			return true
		})
	}
}
