import { type ApiObject, type DeviceTaintRule, formatTime, resources } from '@berth/api';
import type { AdmissionStep } from '@berth/registry';
import type { Clock } from '@berth/world';

/** Sets `timeAdded` when a rule's taint gets its current effect, because tolerations expire relative to that time. */
export function deviceTaints(clock: Pick<Clock, 'wallMs'>): AdmissionStep {
  return {
    name: 'device-taints',
    appliesTo: ({ resource }, operation) =>
      resource === resources.deviceTaintRules.resource && (operation === 'create' || operation === 'update'),
    complete(draft, request) {
      const { spec } = draft as ApiObject as Partial<DeviceTaintRule>;
      const { taint: before } = (request.before as ApiObject as DeviceTaintRule | undefined)?.spec ?? {};
      const { taint } = spec ?? {};
      if (taint === undefined) return;
      const kept = before?.effect === taint.effect ? before.timeAdded : undefined;
      const given = before?.timeAdded === taint.timeAdded ? undefined : taint.timeAdded;
      draft['spec'] = { ...spec, taint: { ...taint, timeAdded: given ?? kept ?? formatTime(clock.wallMs()) } };
    },
  };
}
