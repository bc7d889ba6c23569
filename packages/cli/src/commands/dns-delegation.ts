import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { on, once } from 'node:events';
import { isIPv6, SocketAddress } from 'node:net';
import { type NameServer, publicDnsPort } from '@berth/api/ingress';
import { messageOf } from '@berth/world';
import { type Answer, type DecodedPacket, decode, encode, RECURSION_DESIRED } from 'dns-packet';

const timeoutMs = 3_000;
/** Further name servers of the parent zone are not tried. */
const parentServersMax = 3;

type RecordType = 'A' | 'AAAA' | 'NS';
export type Reply = DecodedPacket & { readonly rcode?: string };
export type Ask = (server: string, name: string, type: RecordType, mode?: 'recursive') => Promise<Reply>;

/** Sends one query over UDP. Node's resolver cannot return a referral. */
export const askServer: Ask = async (server, name, type, mode) => {
  await using socket = createSocket(isIPv6(server) ? 'udp6' : 'udp4');
  const [id, signal] = [randomInt(0x10000), AbortSignal.timeout(timeoutMs)];
  const additionals = [{ name: '.', type: 'OPT', udpPayloadSize: 1_232 } as Answer];
  try {
    socket.connect(publicDnsPort, server);
    await once(socket, 'connect');
    socket.send(encode({ id, flags: mode ? RECURSION_DESIRED : 0, questions: [{ name, type }], additionals }));
    const messages = on(socket, 'message', { signal });
    for (;;) {
      const reply = decode((await messages.next()).value?.[0] as Buffer);
      if (reply.id === id) return reply;
    }
  } catch (cause) {
    const reason = signal.aborted ? 'timeout' : ((cause as NodeJS.ErrnoException).code ?? messageOf(cause));
    throw new Error(`no response from ${server} (${reason})`, { cause });
  }
};

export function valuesOf(
  records: readonly Answer[] | undefined,
  name: string,
  ...types: readonly RecordType[]
): readonly string[] {
  return (records ?? [])
    .filter((record) => record.name.toLowerCase() === name && types.some((type) => type === record.type))
    .map((record) => ('data' in record ? String(record.data).toLowerCase() : ''));
}

/** The NS and glue records, as lines of a zone file. */
export function delegationRecords(zone: string, servers: readonly Omit<NameServer, 'node'>[]): readonly string[] {
  const glue = (address: string): string =>
    isIPv6(address) ? `AAAA ${new SocketAddress({ address, family: 'ipv6' }).address}` : `A ${address}`;
  return [
    ...servers.map(({ name }) => `${zone}. IN NS ${name}.`),
    ...servers.flatMap(({ addresses, name }) => addresses.map((address) => `${name}. IN ${glue(address)}`)),
  ];
}

interface Delegation {
  /** The name server of the parent zone that was asked. */
  readonly server: string;
  readonly records: readonly string[];
}

/** Rejects if no name server of the parent zone answers. */
export async function findDelegation(ask: Ask, resolver: string, zone: string): Promise<Delegation> {
  const resolve = async (name: string, type: RecordType): Promise<readonly string[]> =>
    valuesOf(usable(await ask(resolver, name, type, 'recursive'), resolver).answers, name, type);
  const labels = zone.split('.');
  let parents: readonly string[] = [];
  for (let at = 1; at < labels.length && parents.length === 0; at += 1)
    parents = await resolve(labels.slice(at).join('.'), 'NS');
  let failure: unknown = new Error(`the resolver ${resolver} knows no name server of a parent zone`);
  for (const server of parents.slice(0, parentServersMax))
    try {
      const [address] = await resolve(server, 'A');
      if (address === undefined) continue;
      const { additionals, answers = [], authorities = [] } = usable(await ask(address, zone, 'NS'), server);
      const names = valuesOf([...answers, ...authorities], zone, 'NS');
      const found = names.map((name) => ({ name, addresses: valuesOf(additionals, name, 'A', 'AAAA') }));
      return { server, records: delegationRecords(zone, found) };
    } catch (error) {
      failure = error;
    }
  throw failure;
}

function usable(reply: Reply, server: string): Reply {
  if (reply.flag_tc) throw new Error(`the response of ${server} is truncated`);
  if (reply.rcode !== 'NOERROR' && reply.rcode !== 'NXDOMAIN')
    throw new Error(`${server} responded with ${reply.rcode}`);
  return reply;
}
