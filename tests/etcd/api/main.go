// Prints the fields and methods of etcd's API from its descriptors, in the form of
// `paxledger-etcd --describe-api`.
package main

import (
	"fmt"

	_ "go.etcd.io/etcd/api/v3/etcdserverpb"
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

func main() {
	for _, name := range []protoreflect.FullName{"etcdserverpb", "mvccpb", "authpb"} {
		protoregistry.GlobalFiles.RangeFilesByPackage(name, func(file protoreflect.FileDescriptor) bool {
			printFields(file.Messages())
			printMethods(file.Services())
			return true
		})
	}
}
