import { fillClaim } from '../../core/v1/claim-validation.ts';
import type { Draft } from '../../schema/message.ts';
import type { DaemonSetUpdateStrategy } from './daemon-set.ts';
import type { StatefulSetSpec, StatefulSetUpdateStrategy } from './stateful-set-spec.ts';

export function fillDaemonSetStrategy(strategy: Draft<DaemonSetUpdateStrategy>): void {
  if ((strategy.type ?? 'RollingUpdate') === 'RollingUpdate') strategy.rollingUpdate ??= {};
}

export function fillStatefulSetStrategy(strategy: Draft<StatefulSetUpdateStrategy>): void {
  if (strategy.type === undefined) strategy.rollingUpdate ??= {};
}

export function fillStatefulSetSpec(spec: Draft<StatefulSetSpec>): void {
  spec.persistentVolumeClaimRetentionPolicy ??= {};
  for (const claim of spec.volumeClaimTemplates ?? []) {
    claim.kind = 'PersistentVolumeClaim';
    claim.apiVersion = 'v1';
    fillClaim(claim);
  }
}
