import type { HostCommands } from '../host/host-commands.ts';

interface ListedChain {
  readonly chain?: {
    readonly family: string;
    readonly table: string;
    readonly name: string;
    readonly hook?: string;
    readonly policy?: string;
  };
}

/**
 * Foreign nftables chains with a drop policy, e.g. `inet filter input`. An accept in another table does not override
 * them, and only their owner can change them permanently. The iptables filter table is excluded, because the agent adds
 * its own rules there.
 */
export async function dropPolicyChains(commands: HostCommands): Promise<readonly string[]> {
  const listing = JSON.parse(await commands.run('nft', ['-j', 'list', 'chains'])) as {
    readonly nftables: readonly ListedChain[];
  };
  return listing.nftables.flatMap(({ chain }) => {
    if (chain?.policy !== 'drop' || (chain.hook !== 'input' && chain.hook !== 'forward')) return [];
    const isOfIptables = chain.table === 'filter' && ['INPUT', 'FORWARD'].includes(chain.name);
    return chain.family === 'ip6' || isOfIptables ? [] : [`${chain.family} ${chain.table} ${chain.name}`];
  });
}
