const clock = new Intl.DateTimeFormat(undefined, {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});

const calendar = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric' });

export function dayText(time: string): string {
  return calendar.format(new Date(time));
}

export function timeText(time: string | number): string {
  return clock.format(new Date(time));
}

/** Replaces the RFC 3339 times in controller messages, such as `2026-03-29T02:13:00Z`, with local times. */
export function withClockTimes(text: string): string {
  return text.replaceAll(/\b\d{4}-\d\d-\d\dT[\d:.]+Z/g, timeText);
}
