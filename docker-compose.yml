# A cluster of 3 servers in 3 data centers, and 4 nodes in 2 of them, on this machine's Docker Engine:
#   docker compose up -d --build
#   docker compose exec -T server-1 berth kubeconfig --data-dir /data --server https://127.0.0.1:6443 > kubeconfig
#   KUBECONFIG=$PWD/kubeconfig kubectl get nodes -L topology.kubernetes.io/zone
# To remove it completely (agents leave their pods running when they stop, so the cleanup service removes them):
#   docker compose stop && docker compose run --rm cleanup && docker compose down --volumes
# Without registry access, set BERTH_BASE_IMAGE to a local image with Node 26. BERTH_NETWORK sets the first three octets of the servers' network.

x-berth: &berth # server-1 builds this image. No registry can exist below .invalid, which matters to Compose 1: it ignores pull_policy.
  image: berth.invalid/berth:local
  pull_policy: never
  # Otherwise Compose 1 may look for the image before it has built it.
  depends_on: [server-1]
  restart: unless-stopped

x-server: &server
  <<: *berth
  # As PID 1, a server that is still starting would ignore SIGTERM.
  init: true
  stop_grace_period: 15s

# An agent manages the host: its Docker Engine, network, processes and, through the container's shim, its files.
# The container is not privileged, because an engine that lacks some capabilities rejects that. It remounts /proc/sys as writable instead.
x-agent: &agent
  <<: *berth
  network_mode: host
  pid: host
  ipc: host
  cap_add: [NET_ADMIN, SYS_ADMIN, SYS_NICE, SYS_PTRACE]
  security_opt: ["seccomp=unconfined", "apparmor=unconfined", "label=disable"]
  stop_grace_period: 15s
  volumes:
    - /var/run/docker.sock:/var/run/docker.sock
    - /var/lib/berth-compose:/var/lib/berth-compose
    - join:/join:ro

services:
  server-1:
    <<: *server
    depends_on: []
    # Only one service builds, because the containerd image store rejects concurrent builds of one tag.
    build:
      context: .
      network: host
      args:
        BASE_IMAGE: ${BERTH_BASE_IMAGE:-node:26-bookworm-slim}
    command: server --name server-1 --data-dir /data --advertise-address ${BERTH_NETWORK:-10.90.0}.11 --region local --zone dc-1
    networks: { servers: { ipv4_address: "${BERTH_NETWORK:-10.90.0}.11" } }
    ports: ["127.0.0.1:6443:6443"]
    volumes: ["server-1:/data"]

  server-2:
    <<: *server
    entrypoint: ["/bin/sh", "-c", 'until [ -s /join/server.token ]; do sleep 0.2; done; exec berth "$$@"', "berth"]
    command: server --name server-2 --data-dir /data --advertise-address ${BERTH_NETWORK:-10.90.0}.12 --region local --zone dc-2 --join https://${BERTH_NETWORK:-10.90.0}.11:6443 --token-file /join/server.token
    networks: { servers: { ipv4_address: "${BERTH_NETWORK:-10.90.0}.12" } }
    ports: ["127.0.0.1:7443:6443"]
    volumes: ["server-2:/data", "join:/join:ro"]

  server-3:
    <<: *server
    entrypoint: ["/bin/sh", "-c", 'until [ -s /join/server.token ]; do sleep 0.2; done; exec berth "$$@"', "berth"]
    command: server --name server-3 --data-dir /data --advertise-address ${BERTH_NETWORK:-10.90.0}.13 --region local --zone dc-3 --join https://${BERTH_NETWORK:-10.90.0}.11:6443 --token-file /join/server.token
    networks: { servers: { ipv4_address: "${BERTH_NETWORK:-10.90.0}.13" } }
    ports: ["127.0.0.1:8443:6443"]
    volumes: ["server-3:/data", "join:/join:ro"]

  # Creates the join tokens once server-1 responds, and shares them with the other services through a private volume.
  join-tokens:
    <<: *berth
    init: true
    restart: "no"
    entrypoint: ["/bin/sh", "-ec"]
    command:
      - |
        for role in server agent; do
          [ -s /join/$$role.token ] && continue
          until berth --kubeconfig /data/admin.kubeconfig token create --role $$role --ttl 1h > /join/$$role.next 2>/dev/null; do sleep 0.3; done
          mv /join/$$role.next /join/$$role.token
        done
    networks: [servers]
    volumes: ["server-1:/data:ro", "join:/join"]

  node-1:
    <<: *agent
    entrypoint:
      [
        "/bin/sh",
        "-c",
        'mount -o remount,rw /proc/sys; until [ -s /join/agent.token ]; do sleep 0.2; done; exec berth "$$@" --machine-pid $$PPID',
        "berth",
      ]
    command: agent --name node-1 --data-dir /var/lib/berth-compose/node-1 --kubelet-dir /var/lib/berth-compose/node-1/kubelet --server https://${BERTH_NETWORK:-10.90.0}.11:6443 --server https://${BERTH_NETWORK:-10.90.0}.12:6443 --server https://${BERTH_NETWORK:-10.90.0}.13:6443 --token-file /join/agent.token --node-ip ${BERTH_NODE_NETWORK:-10.90.1}.101 --create-node-ip --region local --zone dc-1

  node-2:
    <<: *agent
    entrypoint:
      [
        "/bin/sh",
        "-c",
        'mount -o remount,rw /proc/sys; until [ -s /join/agent.token ]; do sleep 0.2; done; exec berth "$$@" --machine-pid $$PPID',
        "berth",
      ]
    command: agent --name node-2 --data-dir /var/lib/berth-compose/node-2 --kubelet-dir /var/lib/berth-compose/node-2/kubelet --server https://${BERTH_NETWORK:-10.90.0}.11:6443 --server https://${BERTH_NETWORK:-10.90.0}.12:6443 --server https://${BERTH_NETWORK:-10.90.0}.13:6443 --token-file /join/agent.token --node-ip ${BERTH_NODE_NETWORK:-10.90.1}.102 --create-node-ip --region local --zone dc-1

  node-3:
    <<: *agent
    entrypoint:
      [
        "/bin/sh",
        "-c",
        'mount -o remount,rw /proc/sys; until [ -s /join/agent.token ]; do sleep 0.2; done; exec berth "$$@" --machine-pid $$PPID',
        "berth",
      ]
    command: agent --name node-3 --data-dir /var/lib/berth-compose/node-3 --kubelet-dir /var/lib/berth-compose/node-3/kubelet --server https://${BERTH_NETWORK:-10.90.0}.11:6443 --server https://${BERTH_NETWORK:-10.90.0}.12:6443 --server https://${BERTH_NETWORK:-10.90.0}.13:6443 --token-file /join/agent.token --node-ip ${BERTH_NODE_NETWORK:-10.90.1}.103 --create-node-ip --region local --zone dc-2

  node-4:
    <<: *agent
    entrypoint:
      [
        "/bin/sh",
        "-c",
        'mount -o remount,rw /proc/sys; until [ -s /join/agent.token ]; do sleep 0.2; done; exec berth "$$@" --machine-pid $$PPID',
        "berth",
      ]
    command: agent --name node-4 --data-dir /var/lib/berth-compose/node-4 --kubelet-dir /var/lib/berth-compose/node-4/kubelet --server https://${BERTH_NETWORK:-10.90.0}.11:6443 --server https://${BERTH_NETWORK:-10.90.0}.12:6443 --server https://${BERTH_NETWORK:-10.90.0}.13:6443 --token-file /join/agent.token --node-ip ${BERTH_NODE_NETWORK:-10.90.1}.104 --create-node-ip --region local --zone dc-2

  # Run this manually after the agents have stopped. It removes their pods, networks and rules, and then their directory on the host.
  cleanup:
    <<: *agent
    profiles: [cleanup]
    depends_on: []
    restart: "no"
    entrypoint: ["/bin/sh", "-ec"]
    command:
      - |
        mount -o remount,rw /proc/sys
        for node in node-1 node-2 node-3 node-4; do
          berth cleanup --name $$node --data-dir /var/lib/berth-compose/$$node --machine-pid $$PPID
        done
        rm -rf /var/lib/berth-compose/*
        for directory in /proc/$$PPID/root/var/lib/berth-compose /proc/$$PPID/root/run/berth; do
          [ ! -d $$directory ] || [ -n "$$(ls -A $$directory)" ] || rmdir $$directory
        done

networks:
  servers:
    ipam:
      config: [{ subnet: "${BERTH_NETWORK:-10.90.0}.0/24" }]

volumes:
  server-1:
  server-2:
  server-3:
  join:
