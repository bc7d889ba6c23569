// Times the everyday commands beside Docker Compose: by default from a clone to a distant server, and with
// `--same-machine` from a package on the server itself. It needs root, Docker and Compose 2 or newer: the plug-in,
// `docker-compose`, or the program in DOCKER_COMPOSE. The default also needs `ssh`, `sshd` and `docker-registry`.

await (process.argv.includes('--same-machine') ? import('./same-machine.ts') : import('./distant-server.ts'));

export {};
