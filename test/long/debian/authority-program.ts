// Runs an ACME authority on the network of the machines until SIGTERM, and validates every name at the given address.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { startPebble } from '../../support/control-plane/pebble.ts';
import { lanAddress } from './debian-root.ts';

const relay = createServer((client) => pipeline(client, connect(80, process.argv[2]), client, () => undefined));
await once(relay.listen(0, '127.0.0.1').unref(), 'listening');
const authority = await startPebble((relay.address() as AddressInfo).port, { host: lanAddress });
writeFileSync('authority.crt', authority.ca);
writeFileSync('root.crt', authority.root);
process.stdout.write(`${process.pid} ${authority.directory}`);
await once(process, 'SIGTERM');
await authority[Symbol.asyncDispose]();
process.exit();
