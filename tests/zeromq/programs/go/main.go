// A program on go-zeromq: peer TYPE ADDRESS [PREFIX]. tests/zeromq/README.md describes its lines.
//
// The library has no queue that outlasts a connection, so the program connects again after an error.
package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/go-zeromq/zmq4"
)

const (
	replyTimeout = 5 * time.Second
	retryAfter   = 100 * time.Millisecond
	lineBytesMax = 1 << 24
)

var constructors = map[string]func(context.Context, ...zmq4.Option) zmq4.Socket{
	"pub": zmq4.NewPub, "sub": zmq4.NewSub,
	"push": zmq4.NewPush, "pull": zmq4.NewPull,
	"req": zmq4.NewReq, "rep": zmq4.NewRep,
}

type peer struct {
	kind, address, prefix string
	socket                zmq4.Socket
}

func report(event string, frames [][]byte) {
	words := make([]string, len(frames))
	for i, frame := range frames {
		words[i] = hex.EncodeToString(frame)
	}
	fmt.Println(time.Now().UnixMilli(), event, strings.Join(words, ","))
}

func framesOf(line string) [][]byte {
	var frames [][]byte
	for _, word := range strings.Split(line, ",") {
		frame, err := hex.DecodeString(word)
		if err != nil {
			log.Fatal(err)
		}
		frames = append(frames, frame)
	}
	return frames
}

// connect replaces the socket, and waits for a connection.
func (p *peer) connect() {
	if p.socket != nil {
		p.socket.Close()
	}
	// These two types hide their errors, so the library must connect them again.
	hidesErrors := p.kind == "pub" || p.kind == "rep"
	p.socket = constructors[p.kind](context.Background(), zmq4.WithAutomaticReconnect(hidesErrors),
		zmq4.WithDialerRetry(retryAfter), zmq4.WithDialerMaxRetries(-1))
	if p.kind == "sub" {
		if err := p.socket.SetOption(zmq4.OptionSubscribe, p.prefix); err != nil {
			log.Fatal(err)
		}
	}
	for p.socket.Dial(p.address) != nil {
		time.Sleep(retryAfter)
	}
}

func (p *peer) send(frames [][]byte) {
	report(">", frames)
	for p.socket.SendMulti(zmq4.NewMsgFrom(frames...)) != nil {
		p.connect()
	}
}

func (p *peer) receive() [][]byte {
	for {
		message, err := p.socket.Recv()
		if err == nil {
			report("<", message.Frames)
			return message.Frames
		}
		p.connect()
	}
}

func (p *peer) awaitReply() {
	socket := p.socket
	timer := time.AfterFunc(replyTimeout, func() { socket.Close() })
	reply, err := socket.Recv()
	if timer.Stop() && err == nil {
		report("<", reply.Frames)
		return
	}
	report("!", nil)
	p.connect()
}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: peer TYPE ADDRESS [PREFIX]")
	}
	p := peer{kind: os.Args[1], address: os.Args[2], prefix: strings.Join(os.Args[3:], "")}
	p.connect()

	for p.kind == "sub" || p.kind == "pull" {
		p.receive()
	}
	for p.kind == "rep" {
		request := p.receive()
		stamp := strconv.AppendInt(nil, time.Now().UnixNano(), 10)
		p.send(append([][]byte{stamp}, request...))
	}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, lineBytesMax)
	for lines.Scan() {
		p.send(framesOf(lines.Text()))
		if p.kind == "req" {
			p.awaitReply()
		}
	}
}
