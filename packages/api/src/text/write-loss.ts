/** The writes of some time, which a failover loses or has lost. */
export interface WriteLoss {
  readonly spanMs: number;
  /** The span cannot be longer. After a failover, that needs the old writer to have stopped before the switch. */
  readonly isLimit: boolean;
}

/** It rounds up, so that it never states less than is lost. */
function spanText({ isLimit, spanMs }: WriteLoss): string {
  const seconds = Math.max(1, Math.ceil(spanMs / 1_000));
  const minutes = Math.ceil(seconds / 60);
  const [count, unit] =
    minutes > 180
      ? [Math.ceil(minutes / 60), 'hour']
      : isLimit || seconds >= 120
        ? [minutes, 'minute']
        : [seconds, 'second'];
  return `${isLimit ? 'at most' : 'at least'} ${count} ${unit}${count === 1 ? '' : 's'}`;
}

/** Such as `at most 2 minutes of writes`. */
export function lossText(loss: WriteLoss): string {
  return `${spanText(loss)} of writes`;
}

/** The same for a copy with this time in RFC 3339. */
export function lossSinceText(copyTime: string, loss: WriteLoss): string {
  return `all writes since ${copyTime} (${spanText(loss)})`;
}
