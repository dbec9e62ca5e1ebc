// The client's side of the TLS that bench/secured.py sets up.

package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
)

// tlsConfig returns nil without --tls, which means plain connections.
func tlsConfig() *tls.Config {
	if *tlsFolder == "" {
		return nil
	}
	file := func(name string) string { return filepath.Join(*tlsFolder, name) }
	own, err := tls.LoadX509KeyPair(file("client.crt"), file("client.key"))
	check(err)
	authority, err := os.ReadFile(file("ca.crt"))
	check(err)
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM(authority) {
		check(fmt.Errorf("%s has no certificate", file("ca.crt")))
	}
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: trusted}
}
