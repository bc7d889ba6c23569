import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import { networkInterfaces } from 'node:os';

/** The bridges of Docker and libvirt, and Berth's bridges and tunnels. */
const localDevice = /^(?:docker\d+|docker_gwbridge|virbr\d+|br-[0-9a-f]{8,12}|berth\d+|bo[0-9a-z]{10})$/;

/** The IPv4 addresses at which other machines may reach this one, in the kernel's order. */
export function machineAddresses(): string[] {
  return Object.entries(networkInterfaces())
    .flatMap(([device, addresses = []]) => (localDevice.test(device) ? [] : addresses))
    .filter(({ address, family, internal }) => family === 'IPv4' && !internal && !address.startsWith('169.254.'))
    .map(({ address }) => address);
}

/** Node.js abandons each address of a host but the last after 250 ms, which is too short for another continent. */
export function allowDistantHosts(): void {
  setDefaultAutoSelectFamilyAttemptTimeout(2000);
}
