import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { openBrowser, openPage } from '../../dashboard/support/dashboard-page.ts';
import { RunningCommand } from '../../system/support/command.ts';
import { roundTripMs, uplinkMbit } from '../compose/laptop-and-server.ts';
import type { BenchedStack } from './benched-stack.ts';

/** The seconds from the request for the page until it shows the services, releases and requests, in a new browser profile. */
export async function pageSeconds({ serverAddress, shells }: BenchedStack, rounds: number): Promise<readonly number[]> {
  const address = `127.0.0.1:${await freePort()}`;
  const relay = join(import.meta.dirname, '../compose/delay-program.ts');
  const words = [relay, address, `${serverAddress}:6443`, roundTripMs, uplinkMbit];
  await using _relay = new RunningCommand(process.execPath, words.map(String));
  await using browser = await openBrowser(['--no-proxy-server', '--disable-background-networking']);
  const seconds: number[] = [];
  while (seconds.length < rounds) {
    const { hash } = new URL(await shells.server('berth dashboard'));
    const { page } = await openPage(browser, {});
    await page.goto(`https://${address}/dashboard/${hash}`);
    await page.getByRole('navigation', { name: 'Views' }).waitFor();
    await page.goto('about:blank');
    const startMs = performance.now();
    await page.goto(`https://${address}/dashboard/#/applications/stacks/shop/shop`);
    await Promise.all([
      page.getByRole('link', { name: /^web Service/ }).waitFor(),
      page
        .getByRole('row', { name: /^\d+ served/ })
        .first()
        .waitFor(),
      page.getByText('Click a peak to see its requests.').waitFor(),
    ]);
    seconds.push((performance.now() - startMs) / 1_000);
    await page.context().close();
  }
  return seconds;
}

async function freePort(): Promise<number> {
  await using server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}
