import { plain, plainLines } from '#base/shell/plain-text.ts';
import { elapsed } from '#base/values/duration.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { costText } from '#domain/task/usage.ts';
import type { AttemptTranscript, TaskTranscript } from '#runs/inspect/transcript.ts';
import { agentAndMachine, missingTranscriptText } from '#views/machines.ts';

type Entry = AttemptTranscript['entries'][number];

const LABELS = {
  prompt: 'prompt',
  command: 'command',
  feedback: 'feedback',
  text: 'agent',
  output: 'output',
  check: 'check',
  notice: 'notice',
  omitted: 'omitted',
} as const;

/** The output of `task logs`. Untrusted text is indented, so that it cannot pass for a heading. */
export function transcriptLines(
  { attempts, state, taskId }: TaskTranscript,
  { interrupted }: Pick<TaskJson, 'interrupted'> = {},
): readonly string[] {
  if (attempts.length === 0) return [`${taskId} is ${state} and has no attempts`];
  const openState = interrupted ? 'interrupted' : 'running';
  return attempts.flatMap((attempt, index) => [...(index === 0 ? [] : ['']), ...attemptLines(attempt, openState)]);
}

/** `openState` is shown for an attempt without an outcome. */
function attemptLines(attempt: AttemptTranscript, openState: string): readonly string[] {
  const { code, endedAt, entries, outcome, startedAt, usage } = attempt;
  const facts = [
    plain(agentAndMachine(attempt)),
    outcome ?? openState,
    ...(code === null ? [] : [plain(code)]),
    ...(startedAt === null || endedAt === null ? [] : [elapsed(endedAt - startedAt)]),
    ...(usage === null ? [] : [costText(usage)]),
  ];
  const tools = new Map<string, string>();
  const lines = entries.flatMap((entry) => {
    if (entry.type === 'tool-call') tools.set(entry.id, entry.name);
    return ['', ...entryLines(entry, tools)];
  });
  return [`attempt ${attempt.attempt}: ${facts.join(', ')}`, ...missingLines(attempt), ...lines];
}

function missingLines({ entries, hasTranscript, machine, startedAt }: AttemptTranscript): readonly string[] {
  if (hasTranscript) return [];
  if (startedAt === null) return ['not started'];
  const cause = `no transcript here: ${plain(missingTranscriptText({ machine }))}`;
  return entries.length === 0 ? [cause] : [`${cause}; showing the recorded output`];
}

/** `tools`: the names of the calls so far, by id. */
function entryLines(entry: Entry, tools: ReadonlyMap<string, string>): readonly string[] {
  if (entry.type === 'tool-call') return [`→ ${plain(entry.name)}`, ...indented(inputLines(entry.input))];
  const body = indented(plainLines(entry.text));
  if (entry.type !== 'tool-result') return [LABELS[entry.type], ...body];
  return [`← ${plain(tools.get(entry.id) ?? 'tool')}${entry.isError ? ' (error)' : ''}`, ...body];
}

/** One line for each argument; text of several lines follows its name. */
function inputLines(input: unknown): readonly string[] {
  const valueLines = (value: unknown) => plainLines(typeof value === 'string' ? value : (JSON.stringify(value) ?? ''));
  if (input === null) return [];
  if (typeof input !== 'object' || Array.isArray(input)) return valueLines(input);
  return Object.entries(input).flatMap(([name, value]) => {
    const lines = valueLines(value);
    return lines.length > 1 ? [`${plain(name)}:`, ...indented(lines)] : [`${plain(name)}: ${lines.join('')}`];
  });
}

function indented(lines: readonly string[]): readonly string[] {
  return lines.map((line) => (line === '' ? '' : `  ${line}`));
}
