// A stand-in for the two commands of Kubernetes' agnhost image that Cyclonus runs, because tests use no image registry:
//
//	agnhost serve-hostname --tcp|--udp --http=false --port N
//	agnhost connect HOST:PORT --timeout=1s --protocol=tcp|udp
package main

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	flags := flag.NewFlagSet("agnhost", flag.ExitOnError)
	flags.Bool("tcp", false, "")
	flags.Bool("http", false, "")
	udp := flags.Bool("udp", false, "")
	port := flags.String("port", "", "")
	timeout := flags.Duration("timeout", time.Second, "")
	protocol := flags.String("protocol", "tcp", "")
	if os.Args[1] == "connect" {
		check(flags.Parse(os.Args[3:]))
		connect(*protocol, os.Args[2], *timeout)
		return
	}
	check(flags.Parse(os.Args[2:]))
	if *udp {
		go serveUDP(":" + *port)
	} else {
		go serveTCP(":" + *port)
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	<-stop
}

func connect(protocol, address string, timeout time.Duration) {
	connection, err := net.DialTimeout(protocol+"4", address, timeout)
	check(err)
	check(connection.SetDeadline(time.Now().Add(timeout)))
	if protocol == "udp" {
		_, err = connection.Write([]byte("hostname"))
		check(err)
		_, err = connection.Read(make([]byte, 64))
		check(err)
	}
}

func serveTCP(address string) {
	listener, err := net.Listen("tcp4", address)
	check(err)
	for {
		if connection, err := listener.Accept(); err == nil {
			connection.Close()
		}
	}
}

func serveUDP(address string) {
	socket, err := net.ListenPacket("udp4", address)
	check(err)
	buffer := make([]byte, 64)
	for {
		if size, client, err := socket.ReadFrom(buffer); err == nil {
			socket.WriteTo(buffer[:size], client)
		}
	}
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
