// franz-go with each login: see logins.ts.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	var asked struct {
		CaFile, CertFile, KeyFile, Username, Password, Token string
		Topics                                               []string
		Logins                                               []struct{ Mechanism, Servers, Value string }
	}
	must(0, json.NewDecoder(os.Stdin).Decode(&asked))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(asked.CaFile)))
	user := scram.Auth{User: asked.Username, Pass: asked.Password}
	mechanisms := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: asked.Username, Pass: asked.Password}.AsMechanism(),
		"SCRAM-SHA-256": user.AsSha256Mechanism(),
		"SCRAM-SHA-512": user.AsSha512Mechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: asked.Token}.AsMechanism(),
	}
	for _, login := range asked.Logins {
		config := &tls.Config{RootCAs: roots}
		options := []kgo.Opt{kgo.SeedBrokers(strings.Split(login.Servers, ",")...), kgo.DialTLSConfig(config)}
		if login.Mechanism == "SSL" {
			config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(asked.CertFile, asked.KeyFile))}
		} else {
			options = append(options, kgo.SASL(mechanisms[login.Mechanism]))
		}
		for _, topic := range asked.Topics {
			client := must(kgo.NewClient(options...))
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			record := &kgo.Record{Topic: topic, Value: []byte(login.Value)}
			if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
				fmt.Println(err)
			} else {
				fmt.Println("ok")
			}
			cancel()
			client.Close()
		}
	}
}
