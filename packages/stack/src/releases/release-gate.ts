// The leader's own review of a release, so that no client can leave a finding or a rehearsal out.
import { podTemplateHash, resources } from '@berth/api';
import type { StackCopy } from '@berth/api/stack';
import { found } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import { templateOf } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { resourceOf } from '../cluster/stack-objects.ts';
import { imageWatchOf } from '../planning/rejected-images.ts';
import type { StackPlan } from '../planning/stack-plan.ts';
import type { ReleaseDetails } from '../records/release-records.ts';
import { storedSettings } from '../records/settings-record.ts';
import { acceptFlags, decide, type Finding, type Findings, finding, findingText } from '../review/findings.ts';
import { planFindings } from '../review/plan-review.ts';
import type { ReleaseRequest } from './release-request.ts';

/** What a rehearsal has tried. The templates name the versions of their secrets, and contain none of them. */
export function templatesHash({ services }: StackPlan): string {
  return podTemplateHash(services.map(({ workload }) => templateOf(workload)));
}

export function unrehearsed({ stack }: Pick<DeployContext, 'stack'>): Finding {
  const message = `the stored settings of ${stack} require a rehearsal, and this release has not passed one`;
  return finding('unrehearsed', stack, message);
}

/** Why the release must not begin. Undefined if its author has accepted every finding. */
export async function refusalOf(context: DeployContext, request: ReleaseRequest): Promise<string | undefined> {
  const { committed, details, findings: reported = [], plan } = request;
  const [own, isDue] = await Promise.all([planFindings(context, plan, committed), lacksRehearsal(context, request)]);
  const findings = [...own.findings, ...reported, ...(isDue ? [unrehearsed(context)] : [])];
  return refusalFor({ ...own, findings }, details);
}

export function refusalFor(findings: Findings, details: ReleaseDetails | undefined): string | undefined {
  const { open } = decide(findings, { accepted: details?.accepted });
  if (open.length === 0) return undefined;
  const texts = [...new Set(open.map(findingText))].join('; ');
  return `nothing was changed: this needs ${acceptFlags(open)}: ${texts}`;
}

/** A rollback and a refill deploy code that has served. */
async function lacksRehearsal(context: DeployContext, { details, plan }: ReleaseRequest): Promise<boolean> {
  const { client, namespace, stack } = context;
  if (plan.returnsTo !== undefined || plan.returnsData) return false;
  if ((await storedSettings(context))?.settings.rehearses !== true) return false;
  const name = details?.rehearsal?.copy;
  if (!name) return true;
  const copy = await found<StackCopy>(client, pathOf(resourceOf(resources.stackCopies), namespace, name));
  if (copy?.status?.phase === 'Passed' && copy.spec.stack === stack && copy.status.templates === templatesHash(plan))
    return false;
  // An update may wait for its window longer than its copy is kept.
  const watch = await imageWatchOf(context);
  const passed = (watch?.status?.updates ?? []).filter(({ state }) => state === 'Passed' || state === 'Deploying');
  return !passed.some(({ templates }) => templates === templatesHash(plan));
}
