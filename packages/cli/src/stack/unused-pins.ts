import { type PersistentVolumeClaim, resources } from '@berth/api';
import { hostDirectoriesOf, isPinClaim } from '@berth/api/backup';
import { templateOf } from '@berth/compose';
import { type DeployContext, liveServices, objectsOf, type StackObject, selectorOf } from '@berth/stack';

/** The claim of a removed bind mount stays, because only the user knows whether its directories still need backups. */
export async function warnOfUnusedPins(context: DeployContext): Promise<void> {
  const { namespace, stack, terminal } = context;
  const claims = await objectsOf<StackObject & PersistentVolumeClaim>(
    context,
    resources.persistentVolumeClaims,
    selectorOf(stack),
  );
  const pins = claims.filter((claim) => isPinClaim(claim) && hostDirectoriesOf(claim).length > 0);
  if (pins.length === 0) return;
  const mounted = [...(await liveServices(context, [], { includesIdle: true })).values()]
    .flatMap(({ workload }) => templateOf(workload).spec?.volumes ?? [])
    .map(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName);
  for (const pin of pins.filter(({ metadata }) => !mounted.includes(metadata.name)))
    terminal.error(
      `Warning: no service uses claim ${pin.metadata.name}, but its backups still need ${hostDirectoriesOf(pin).join(', ')}. To end them and keep the files, run "berth delete pvc/${pin.metadata.name} -n ${namespace}"`,
    );
}
