/**
 * The address of the page, `/?run=RUN&view=DISPLAY#/TASK/TAB`, of which every part is optional. The link that the server
 * prints has its token at the start of the fragment. This module does not depend on the DOM.
 */

/** How a run is displayed: the issues of a backlog, or the tasks in one of two ways. */
const DISPLAYS = ['issues', 'columns', 'graph'] as const;
export type Display = (typeof DISPLAYS)[number];

/** The tabs of the panel, in order. */
export const VIEWS = ['about', 'conversation', 'changes', 'evidence', 'output'] as const;
export type View = (typeof VIEWS)[number];

export interface Address {
  /** Undefined to follow the default run of the server. */
  readonly run: string | undefined;
  /** Undefined for the display on which the run opens. */
  readonly display: Display | undefined;
  /** The task in the panel. */
  readonly task: { readonly id: string; readonly view: View } | undefined;
}

/** Unknown displays and tabs count as absent, and `token` is empty if there is none. */
export function parseAddress({ hash, search }: Record<'hash' | 'search', string>): Address & { token: string } {
  const query = new URLSearchParams(search);
  const [, token = '', id = '', view = ''] = /^#?([^/]*)\/?([^/]*)\/?(.*)$/.exec(hash) ?? [];
  return {
    token,
    run: query.get('run') || undefined,
    display: DISPLAYS.find((one) => one === query.get('view')),
    task: id === '' ? undefined : { id: decoded(id), view: VIEWS.find((one) => one === view) ?? 'about' },
  };
}

/** The query and the fragment. */
export function formatAddress({ display, run, task }: Address): string {
  const query = new URLSearchParams({ ...(run && { run }), ...(display && { view: display }) });
  return `${query.size === 0 ? '' : `?${query}`}${task ? `#/${encodeURIComponent(task.id)}/${task.view}` : ''}`;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
