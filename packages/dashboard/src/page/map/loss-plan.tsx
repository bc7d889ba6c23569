import { durationText, type PlanRun } from '@berth/scenario';
import { type ReactElement, useEffect, useState } from 'react';
import { useCan } from '../cluster/permissions.ts';
import { type Plan, usePlan } from '../cluster/plan-request.ts';
import { useViewing } from '../cluster/viewing.ts';
import { type Known, type UnknownCause, unknown } from '../model/known.ts';
import { type LossOutcome, lossOutcome, quorumText, zoneChecksText } from '../model/loss.ts';
import type { MapSite } from '../model/sites.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { Dialog } from '../shell/dialog.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { PlanReport } from '../shell/plan-report.tsx';

interface Target {
  readonly kind: 'zone' | 'node';
  readonly name: string;
}

/** Why no plan is offered; undefined if one is. */
function useObstacle(): string | undefined {
  const mayPlan = useCan({ verb: 'post', path: '/berth/v1/plan' });
  if (useViewing().moment.kind === 'past') return 'A loss can be simulated only for the present.';
  return mayPlan ? undefined : 'To simulate a loss, you need the role berth:planner.';
}

function useLossPlan({ kind, name }: Target): Plan {
  return usePlan({ steps: [{ lose: { [kind]: name } }] });
}

/** A plan takes a CPU core of the server, so it starts on request and not with every selection. */
export function LossPlan({ target }: { readonly target: Target }): ReactElement {
  const obstacle = useObstacle();
  const [isOpen, setOpen] = useState(false);
  if (obstacle !== undefined) return <p>{obstacle}</p>;
  return (
    <>
      <p>
        <button type="button" className="strong" aria-haspopup="dialog" onClick={() => setOpen(true)}>
          Simulate the loss of {target.name}
        </button>
      </p>
      <small>The simulation runs on a copy of the cluster, and changes nothing.</small>
      {isOpen ? <RunningLoss target={target} onClose={() => setOpen(false)} /> : null}
    </>
  );
}

interface LossDialogProps {
  readonly target: Target;
  onClose(): void;
}

function RunningLoss(props: LossDialogProps): ReactElement {
  return <LossDialog {...props} plan={useLossPlan(props.target)} />;
}

function LossDialog({ onClose, plan, target }: LossDialogProps & { readonly plan: Plan }): ReactElement {
  const run = runOf(plan);
  return (
    <Dialog title={`If ${target.kind} ${target.name} is lost`} isWide onClose={onClose}>
      {run === undefined ? null : (
        <p>
          This powers off {run.effects.at(-1)?.detail}. {quorumText(run)}
        </p>
      )}
      <PlanReport plan={plan} />
      <p>
        <button type="button" onClick={onClose}>
          {plan.kind === 'running' ? 'Cancel' : 'Done'}
        </button>
      </p>
    </Dialog>
  );
}

function runOf(plan: Plan): PlanRun | undefined {
  return plan.kind === 'done' ? plan.result.runs[0] : undefined;
}

interface ZoneResult {
  readonly zone: string;
  /** Undefined if the check was cancelled. */
  readonly plan: Plan | undefined;
}

function outcomeOf({ plan }: ZoneResult): Known<LossOutcome> {
  if (plan === undefined) return unknown('cancelled', '');
  const run = runOf(plan);
  if (run !== undefined) return lossOutcome(run);
  return plan.kind === 'failed'
    ? unknown('failed', plan.message)
    : unknown('forbidden', 'Your role does not allow plans.');
}

/**
 * Loses every zone in turn, like `berth plan --lose each-zone`. Each zone is a request of its own, so that results
 * appear one by one, and so that the server's CPU limit for a plan applies to one zone.
 */
export function ZoneChecks({ sites }: { readonly sites: readonly MapSite[] }): ReactElement | null {
  const obstacle = useObstacle();
  const [waiting, setWaiting] = useState<readonly string[]>([]);
  const [results, setResults] = useState<readonly ZoneResult[]>([]);
  const [opened, setOpened] = useState<ZoneResult>();
  const zones = sites.filter(({ kind, name }) => kind === 'zone' && name !== '').map(({ name }) => name);
  if (obstacle !== undefined || zones.length < 2) return null;
  const [current] = waiting;
  const total = results.length + waiting.length;
  return (
    <Part title="Loss of each zone">
      <div className="plan-progress">
        <button
          type="button"
          onClick={() => {
            setResults(
              current === undefined ? [] : [...results, ...waiting.map((zone) => ({ zone, plan: undefined }))],
            );
            setWaiting(current === undefined ? zones : []);
          }}
        >
          {current === undefined ? 'Check every zone' : 'Cancel'}
        </button>
        {current === undefined ? null : <progress aria-label="Zones checked" max={total} value={results.length} />}
        <span role="status">
          {current !== undefined
            ? `Simulating the loss of ${current} (${results.length + 1} of ${total})…`
            : results.length > 0
              ? zoneChecksText(results.map(outcomeOf))
              : 'Simulates the loss of one zone after the other, on copies of the cluster.'}
        </span>
      </div>
      {current === undefined ? null : (
        <ZoneCheck
          key={current}
          zone={current}
          onEnd={(plan) => {
            setResults([...results, { zone: current, plan }]);
            setWaiting(waiting.slice(1));
          }}
        />
      )}
      {results.length === 0 ? null : (
        <DataTable
          label="Loss of each zone"
          columns={['Zone', 'Result', 'Loses', 'Recovered', 'First problem', 'Report']}
          items={results}
        >
          {(result) => <ZoneRow key={result.zone} {...result} onOpen={() => setOpened(result)} />}
        </DataTable>
      )}
      {opened?.plan === undefined ? null : (
        <LossDialog
          target={{ kind: 'zone', name: opened.zone }}
          plan={opened.plan}
          onClose={() => setOpened(undefined)}
        />
      )}
    </Part>
  );
}

/** Runs one plan while it is rendered. */
function ZoneCheck({ onEnd, zone }: { readonly zone: string; onEnd(plan: Plan): void }): null {
  const plan = useLossPlan({ kind: 'zone', name: zone });
  useEffect(() => {
    if (plan.kind !== 'running') onEnd(plan);
  });
  return null;
}

const unknownLabels: Readonly<Partial<Record<UnknownCause, string>>> = {
  unjudged: 'Not fully judged',
  cancelled: 'Cancelled',
};

function rowOf(outcome: Known<LossOutcome>): Omit<LossOutcome, 'recoveredMs'> & { readonly recovered: string } {
  if (outcome.state === 'known') {
    const { recoveredMs: ms, ...shown } = outcome.value;
    return { ...shown, recovered: ms === undefined ? 'never' : ms === 0 ? '' : `after ${durationText(ms)}` };
  }
  const [label, problem] = outcome.state === 'unknown' ? [unknownLabels[outcome.cause], outcome.message] : [];
  return { health: 'unknown', label: label ?? 'Not run', problem, recovered: 'unknown' };
}

function ZoneRow({ onOpen, plan, zone }: ZoneResult & { onOpen(): void }): ReactElement {
  const run = plan && runOf(plan);
  const { health, label, problem, recovered } = rowOf(outcomeOf({ plan, zone }));
  return (
    <tr data-health={health}>
      <td className="name">{zone}</td>
      <td>
        <ConditionText health={health} label={label} />
      </td>
      <td>{run?.effects.at(-1)?.detail}</td>
      <td>{recovered}</td>
      <td className="prose">{problem}</td>
      <td>
        {run === undefined ? null : (
          <button type="button" className="quiet" aria-label={`Show the report for ${zone}`} onClick={onOpen}>
            Show
          </button>
        )}
      </td>
    </tr>
  );
}
