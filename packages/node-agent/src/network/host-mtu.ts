import { readFile } from 'node:fs/promises';

const ethernetMtu = 1500;

/** The MTU of the default route's interface, which pods must not exceed. */
export async function hostMtu(): Promise<number> {
  const routes = await readFile('/proc/net/route', 'utf8').catch(() => '');
  const lines = routes.split('\n').map((line) => line.split('\t'));
  const device = lines.find(([, destination, , flags]) => destination === '00000000' && flags !== undefined)?.[0];
  if (device === undefined) return ethernetMtu;
  const mtu = Number(await readFile(`/sys/class/net/${device}/mtu`, 'utf8').catch(() => ''));
  return Number.isInteger(mtu) && mtu >= 576 ? mtu : ethernetMtu;
}
