/** The dialogue of `config --init`: show the project file, and try, edit or discard it. */
import { ifBadInput, SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { shortPath } from '#runs/config/agent-files.ts';
import { allowProjectFile, type ProjectFile } from '#runs/config/project-file.ts';
import {
  discardDraft,
  draftProjectFile,
  hasOnlyDetectedKeys,
  type InitRequest,
  type ProjectDraft,
  readDraft,
} from '#runs/init/draft.ts';
import { NO_VERIFY, type TrialResult, tryAndAllow } from '#runs/init/trial.ts';
import type { RunContext } from '#runs/record/context.ts';
import { EXIT, Interrupts, printable, warn } from '../exit.ts';
import type { PlaceOptions } from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { writtenKeyLines } from '../project-trust.ts';
import { askText } from '../prompt.ts';
import { printResult } from '../reach.ts';
import { offlineContext } from '../run-context.ts';
import { settingLines, usageSettings } from '../view/plan.ts';
import { wrapLines } from '../view/wrap.ts';
import { editFile } from './editor.ts';
import { planningProgress } from './progress.ts';

export type InitFlags = Omit<InitRequest, 'onEvent' | 'signal'> & PlaceOptions;

interface Outcome {
  readonly state: 'allowed' | 'not-allowed' | 'discarded';
  /** Null if the final content was not tried to the end. */
  readonly trial: TrialResult | null;
}

interface Invocation {
  readonly context: RunContext;
  readonly draft: ProjectDraft;
  readonly flags: InitFlags;
}

const MAX_OUTPUT_LINES = 40;

const LABELS = {
  try: '[t]ry and allow',
  allow: '[a]llow anyway',
  edit: '[e]dit',
  discard: '[d]iscard',
  quit: '[q]uit',
};

type Action = keyof typeof LABELS;

export async function initCommand(flags: InitFlags): Promise<void> {
  const result = await initProject(flags, offlineContext(flags));
  const next =
    result?.state === 'allowed' && result.trial?.kind === 'passed' ? [`next: ${ownCommand()} plan "GOAL"`] : [];
  if (result !== undefined) printResult(flags, result, () => [outcomeLine(result), ...next]);
  if (result?.trial?.kind !== 'passed') process.exitCode = EXIT.failed;
}

/** Undefined if the user interrupts before the file is written. */
export async function initProject(
  flags: InitFlags,
  context: RunContext,
): Promise<(ProjectDraft & Outcome) | undefined> {
  const onEvent = planningProgress({ noun: 'proposal' });
  const draft = await unlessInterrupted((signal) => draftProjectFile({ ...flags, onEvent, signal }, context));
  if (draft === undefined) return undefined;
  printProse([...settingLines(usageSettings(draft)), ...draft.notes.map((note) => `note: ${note}`)]);
  if (draft.origin === 'existing') printProse([`continuing with ${shownPath(draft)}; to start again, delete it`]);
  const decide = process.stdin.isTTY && process.stderr.isTTY && !flags.yes ? askUser : decideUnattended;
  const outcome = await decide({ context, draft, flags });
  const replaced = (outcome.trial?.kind === 'passed' && outcome.trial.replaced) || [];
  const choices = draft.choices.map((choice) => replaced.find(({ what }) => what === choice.what) ?? choice);
  return { ...draft, choices, ...outcome };
}

export function outcomeLine({ path, state }: ProjectDraft & Outcome): string {
  const init = `${ownCommand()} config --init`;
  const name = shownPath({ path });
  const lines = {
    allowed: `${name} is allowed on this machine; commit it to share the settings`,
    discarded: `${name} was not created. Try again, or give the commands yourself:
  ${init} --setup COMMAND --verify COMMAND`,
    'not-allowed': `${name} is saved, but no run starts until you allow or delete it.
  to review and try it in a terminal: ${init}
  to allow it as it is, and then try it: ${ownCommand()} trust ${shellWord(path)} && ${init} --yes`,
  };
  const [prose = '', ...commands] = printable(lines[state]).split('\n');
  return [...wrapLines([prose], process.stdout.columns || undefined), ...commands].join('\n');
}

async function decideUnattended(invocation: Invocation): Promise<Outcome> {
  const { context, draft, flags } = invocation;
  const file = await show(draft);
  // A file that is not allowed stops every run, so a new one stays only if it has something to review.
  const ending = draft.origin === 'accepted' || (draft.origin === 'suggested' && isEmpty(file)) ? 'discard' : 'quit';
  if (!hasVerify(file)) return conclude(ending, { file, trial: NO_VERIFY }, invocation);
  const isConfirmed =
    draft.origin === 'accepted' ||
    file.trust === 'allowed' ||
    (flags.yes && (await hasOnlyDetectedKeys(file, context)));
  if (flags.yes && !isConfirmed) printProse(['not tried: --yes accepts only detected commands, and no denied file']);
  const trial = isConfirmed ? await runTrial(file, invocation) : null;
  // The remedy for a blocked command is a further key in this file.
  return conclude(trial?.kind === 'failed' && trial.isBlocked ? 'quit' : ending, { file, trial }, invocation);
}

/** What the user has seen. `file` is undefined while it is invalid. */
interface Shown extends Pick<Outcome, 'trial'> {
  readonly file: ProjectFile | undefined;
}

async function askUser(invocation: Invocation): Promise<Outcome> {
  const { draft } = invocation;
  const showAgain = async (): Promise<Shown> => ({ file: await show(draft).catch(warnOfError), trial: null });
  let shown = await showAgain();
  for (;;) {
    const action = await askAction(shown, draft);
    if (action === 'discard' || action === 'quit') return conclude(action, shown, invocation);
    const file = action === 'edit' ? await edit(invocation) : await readUnchanged(draft, shown);
    if (file === undefined) {
      shown = await showAgain();
      continue;
    }
    if (action === 'allow') return conclude(action, shown, invocation);
    shown = { file, trial: await runTrial(file, invocation) };
    if (shown.trial?.kind !== 'failed') return conclude('quit', shown, invocation);
  }
}

async function edit({ context, draft }: Invocation): Promise<undefined> {
  await editFile(draft.path, context.environment).catch(warnOfError);
}

/** The file may have been edited in another window. */
async function readUnchanged(draft: ProjectDraft, { file }: Shown): Promise<ProjectFile | undefined> {
  if ((await readDraft(draft).catch(ifBadInput))?.sha256 === file?.sha256) return file;
  print(['The file has changed since it was shown.']);
  return undefined;
}

async function conclude(
  action: 'allow' | 'discard' | 'quit',
  { file, trial }: Shown,
  { context, draft }: Invocation,
): Promise<Outcome> {
  if (trial?.kind === 'passed') return { state: 'allowed', trial };
  if (action === 'discard') {
    discardDraft(draft);
    return { state: 'discarded', trial };
  }
  if (action === 'allow' && file !== undefined) await allowProjectFile(file, context.environment);
  return { state: action === 'allow' || file?.trust === 'allowed' ? 'allowed' : 'not-allowed', trial };
}

/** There is no default, and "y" is no answer, so that keys pressed while the planner worked confirm nothing. */
async function askAction({ file, trial }: Shown, { origin }: ProjectDraft): Promise<Action> {
  const lacksVerify = file !== undefined && !hasVerify(file);
  const isOffered = {
    try: file !== undefined && !lacksVerify,
    allow: trial !== null || (lacksVerify && !isEmpty(file)),
    edit: true,
    discard: origin !== 'existing',
    quit: true,
  };
  const actions = (Object.keys(LABELS) as Action[]).filter((action) => isOffered[action]);
  const subject = lacksVerify ? 'Add "verify: COMMAND" to the file?' : 'Use these settings?';
  const question = `${subject} ${actions.map((action) => LABELS[action]).join(' / ')}`;
  for (;;) {
    const answer = (await askText({ input: process.stdin, output: process.stderr }, question)) ?? 'quit';
    const action = actions.find((name) => [name, name[0]].includes(answer.trim().toLowerCase()));
    if (action !== undefined) return action;
  }
}

async function show(draft: ProjectDraft): Promise<ProjectFile> {
  const file = await readDraft(draft);
  const keyLines = writtenKeyLines(file);
  const settings = keyLines.length === 0 ? [] : [`${shownPath(file)} sets:`, ...keyLines];
  printProse(['', ...file.warnings]);
  print(settings);
  printProse(sourceLines(draft, file));
  return file;
}

/** Where the commands come from that the user has not given or edited, or why there is none. */
function sourceLines({ choices }: ProjectDraft, file: ProjectFile): readonly string[] {
  const found = choices.filter(
    ({ source, value, what }) => what !== 'client' && source === undefined && value === (file.keys[what] ?? null),
  );
  const lines = found.flatMap(({ reason, value, what }) => (value === null ? [] : `source of ${what}: ${reason}`));
  const whyNone = (key: 'setup' | 'verify'): string | undefined =>
    found.find(({ value, what }) => what === key && value === null)?.reason;
  if (!hasVerify(file))
    return [...lines, `no verify command: ${whyNone('verify') ?? 'the file needs a line "verify: COMMAND"'}`];
  return whyNone('setup') === undefined ? lines : [...lines, `no setup command: ${whyNone('setup')}`];
}

function hasVerify(file: ProjectFile): boolean {
  return file.keys.verify !== undefined;
}

function isEmpty(file: ProjectFile): boolean {
  return Object.keys(file.writtenKeys).length === 0;
}

function shownPath({ path }: Pick<ProjectFile, 'path'>): string {
  return shortPath(path, process.cwd());
}

async function runTrial(
  file: ProjectFile,
  { context, draft: { choices }, flags: { worktrees } }: Invocation,
): Promise<TrialResult | null> {
  print(['trying the commands in a clean checkout of HEAD ...']);
  const onPhase = (line: string): void => print([`  ${line}`]);
  const trial = await unlessInterrupted((signal) =>
    tryAndAllow(file, { choices, onPhase, signal, worktrees }, context),
  );
  const replaced = (trial?.kind === 'passed' && trial.replaced) || [];
  print(replaced.map(({ value, what }) => `the detected ${what} fails, so the file now has: ${value ?? 'none'}`));
  if (trial?.kind === 'passed') print(['the commands passed']);
  if (trial?.kind === 'failed') {
    const lines = trial.output?.match(/.+/g)?.slice(-MAX_OUTPUT_LINES) ?? [];
    print(lines.map((line) => `  | ${line}`));
    printProse([`the trial failed: ${trial.reason}`]);
  }
  return trial ?? null;
}

async function unlessInterrupted<T>(step: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
  const interrupts = new Interrupts();
  try {
    return await step(interrupts.signal);
  } catch (error) {
    if (!interrupts.signal.aborted) throw error;
    warn('interrupted');
    return undefined;
  } finally {
    interrupts.close();
  }
}

function warnOfError(error: unknown): undefined {
  if (!(error instanceof SwarmError)) throw error;
  warn(error.message);
}

function printProse(lines: readonly string[]): void {
  print(wrapLines(lines.map(plain), process.stderr.columns || undefined));
}

function print(lines: readonly string[]): void {
  for (const line of lines) process.stderr.write(`${plain(line)}\n`);
}
