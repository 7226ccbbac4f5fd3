/** How the surfaces name the outages, limits and takeovers of a run. The caller makes the texts safe to show. */

import { momentOf } from '#base/time/local-time.ts';
import { elapsed } from '#base/values/duration.ts';
import { listText } from '#base/values/text.ts';
import type { Incident } from '#domain/run/run-record.ts';

const HEADINGS: Readonly<Record<Incident['kind'], string>> = {
  outage: 'outages',
  limit: 'limits',
  login: 'limits',
  takeover: 'takeovers',
};

const MAX_NAMED = 3;

/** A heading and one line of text for each kind of incident that has occurred. Times are local. */
export function incidentFacts(incidents: readonly Incident[]): readonly (readonly [heading: string, text: string])[] {
  const inOrder = withLimitsJoined(incidents.toSorted((a, b) => a.at - b.at));
  return [...new Set(Object.values(HEADINGS))].flatMap((heading) => {
    const texts = inOrder.filter(({ kind }) => HEADINGS[kind] === heading).map(incidentText);
    return texts.length === 0 ? [] : [[heading, listText(texts, MAX_NAMED, '; ')] as const];
  });
}

/** Joins the overlapping limits of an account. A run and each of its repairs record the same limit when they meet it. */
function withLimitsJoined(inOrder: readonly Incident[]): readonly Incident[] {
  const joined: Incident[] = [];
  for (const one of inOrder) {
    const index = joined.findLastIndex(
      (earlier) =>
        one.kind === 'limit' && earlier.kind === 'limit' && earlier.account === one.account && earlier.until >= one.at,
    );
    const same = joined[index];
    if (same === undefined) joined.push(one);
    else joined[index] = { ...one, at: same.at };
  }
  return joined;
}

function incidentText(incident: Incident): string {
  const at = timeOf(incident.at);
  switch (incident.kind) {
    case 'outage': {
      const { cause, until } = incident;
      return `${until === undefined ? `since ${at}` : `${elapsed(until - incident.at)} from ${at}`} (${cause})`;
    }
    case 'limit':
      return `${incident.account} from ${at} until ${timeOf(incident.until)}`;
    case 'login':
      return `${incident.account} was rejected by its service at ${at}`;
    case 'takeover':
      return `${incident.to} replaced ${incident.from} at ${at}`;
  }
}

/** `17:03` */
function timeOf(at: number): string {
  return momentOf(at).slice(-5);
}
