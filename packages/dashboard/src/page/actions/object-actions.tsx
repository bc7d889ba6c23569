import type { CronJob, Stored } from '@berth/api';
import { type ReactElement, useState } from 'react';
import { lookUp, setSpecField } from '../cluster/actions.ts';
import { apiRequest } from '../cluster/api-request.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { useViewing } from '../cluster/viewing.ts';
import { confirmedWrite } from '../cluster/write-result.ts';
import { collectionPath, objectPath, objectRoute } from '../model/api-kind.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import type { ActionSubject } from './action-subject.ts';
import '../style/actions.css';

const dialogs = {
  Scale: onDemand('the dialog', async () => (await import('./scale-dialog.tsx')).ScaleDialog),
  Restart: onDemand('the dialog', async () => (await import('./workload-dialogs.tsx')).RestartDialog),
  'Roll back': onDemand('the dialog', async () => (await import('./workload-dialogs.tsx')).RollbackDialog),
  Drain: onDemand('the dialog', async () => (await import('./drain-dialog.tsx')).DrainDialog),
  Delete: onDemand('the dialog', async () => (await import('./delete-dialog.tsx')).DeleteDialog),
};

const rolledKinds: readonly string[] = ['deployments.apps', 'statefulsets.apps', 'daemonsets.apps'];
const jobs = { group: 'batch', version: 'v1', resource: 'jobs', isNamespaced: true };

/** Every action that applies to the object and that the user may perform. A past moment has none. */
export function ObjectActions(subject: ActionSubject): ReactElement | null {
  const { moment } = useViewing();
  // An open dialog belongs to one object, and must not carry over to another one of the same name.
  return moment.kind === 'past' ? null : <Actions key={subject.object.metadata.uid} {...subject} />;
}

function Actions(subject: ActionSubject): ReactElement | null {
  const { kind, object, routing } = subject;
  const { deletionTimestamp, name, namespace, uid } = object.metadata;
  const can = usePermissions(namespace);
  const [open, setOpen] = useState<keyof typeof dialogs>();
  const [createdJob, setCreatedJob] = useState<string>();
  if (can === undefined) return null;
  const may = (verb: string, subresource?: string): boolean =>
    (subresource === undefined ? kind.verbs.includes(verb) : kind.subresources.includes(subresource)) &&
    can({ verb, group: kind.group, resource: kind.resource, subresource, name });
  const path = objectPath(kind, namespace, name);
  const { spec } = object as { readonly spec?: { readonly unschedulable?: boolean; readonly suspend?: boolean } };
  const toggle = (field: 'unschedulable' | 'suspend', on: string, off: string): ReactElement => {
    return (
      <ActionButton act={() => setSpecField(path, uid, field, spec?.[field] !== true)}>
        {spec?.[field] === true ? off : on}
      </ActionButton>
    );
  };
  const opener = (label: keyof typeof dialogs, isOffered: boolean): ReactElement | false =>
    isOffered && (
      <button type="button" aria-haspopup="dialog" onClick={() => setOpen(label)}>
        {label}
      </button>
    );
  const isRolled = rolledKinds.includes(kind.id) && may('patch');
  const isNode = kind.id === 'nodes' && may('patch');
  const isCronJob = kind.id === 'cronjobs.batch';
  const pods = { group: '', resource: 'pods' };
  const OpenDialog = open === undefined ? undefined : dialogs[open];
  return (
    <div className="object-actions">
      {may('update') && may('get') && (
        <a className="button" href={routing.href({ view: 'editor', chosen: objectRoute(kind.id, namespace, name) })}>
          Edit
        </a>
      )}
      {opener('Scale', may('patch', 'scale'))}
      {opener('Restart', isRolled)}
      {opener('Roll back', isRolled)}
      {isNode && toggle('unschedulable', 'Cordon', 'Uncordon')}
      {opener(
        'Drain',
        isNode &&
          can({ ...pods, verb: 'list' }) &&
          can({ ...pods, verb: 'create', subresource: 'eviction' }) &&
          can({ group: 'berth.dev', resource: 'nodemaintenances', verb: 'create' }),
      )}
      {isCronJob && can({ ...jobs, verb: 'create' }) && (
        <ActionButton act={async () => setCreatedJob(await runNow(object as Stored<CronJob>))}>Run now</ActionButton>
      )}
      {isCronJob && may('patch') && toggle('suspend', 'Suspend', 'Resume')}
      {opener('Delete', may('delete') && deletionTimestamp === undefined)}
      {createdJob !== undefined && (
        <p role="status">
          Started the Job{' '}
          <a href={routing.href({ view: 'resources', chosen: objectRoute('jobs.batch', namespace, createdJob) })}>
            {createdJob}
          </a>
          .
        </p>
      )}
      {OpenDialog !== undefined && <OpenDialog {...subject} onClose={() => setOpen(undefined)} />}
    </div>
  );
}

/** Leaves room for the suffix in a Job's name, which has at most 63 characters. */
const prefixLengthMax = 50;

/** Creates a Job as `kubectl create job --from` does, and returns its name. The page chooses that, so that it can look the Job up. */
async function runNow({ metadata, spec }: Stored<CronJob>): Promise<string> {
  const { name, namespace, uid } = metadata;
  const template = spec.jobTemplate;
  const suffix = crypto.randomUUID().slice(0, 5);
  const jobName = `${name.slice(0, prefixLengthMax).replace(/\.$/, '')}-manual-${suffix}`;
  const body = {
    metadata: {
      name: jobName,
      labels: template.metadata?.labels,
      annotations: { 'cronjob.kubernetes.io/instantiate': 'manual', ...template.metadata?.annotations },
      ownerReferences: [{ apiVersion: 'batch/v1', kind: 'CronJob', name, uid, controller: true }],
    },
    spec: template.spec,
  };
  await confirmedWrite<unknown>(
    () => apiRequest(collectionPath(jobs, namespace), { method: 'POST', body }),
    () => lookUp(objectPath(jobs, namespace, jobName)),
  );
  return jobName;
}
