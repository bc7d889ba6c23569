import type { HostCommands } from '../host/host-commands.ts';
import { closeOpenings } from '../network/firewall-openings.ts';
import type { NodeOpenings } from '../network/forward-rules.ts';
import type { NftTool } from '../network/nft-tool.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import { OverlayKernel } from './overlay-kernel.ts';
import { type OverlayNames, overlayNames, overlayPorts } from './overlay-names.ts';

export function overlayOpenings({ devices, nftTable }: OverlayNames): NodeOpenings {
  const { mesh, vxlan, firstProbe, lastProbe } = overlayPorts;
  const udpPorts = [
    [mesh, vxlan],
    [firstProbe, lastProbe],
  ] as const;
  return { comment: nftTable, udpPorts, transitDevice: devices.transit };
}

/** Removes a stopped agent's tunnels, routes and rules. Idempotent. */
export async function removeOverlay(commands: HostCommands, nft: NftTool, scope: NodeScope): Promise<void> {
  const names = overlayNames(scope);
  await new OverlayKernel({ commands, nft, names }).remove();
  await closeOpenings(commands, overlayOpenings(names));
}
