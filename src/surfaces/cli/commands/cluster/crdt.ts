import { Command, Option } from 'commander';
import { ifCode, SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { present } from '#base/values/present.ts';
import { CrdtClient } from '#siblings/crdt-synchronizer/client.ts';
import {
  type ChangedJson,
  DATA_TYPES,
  type DataType,
  type Json,
  type ListedJson,
  type ReadingJson,
} from '#siblings/crdt-synchronizer/operation.ts';
import { parseInteger, type ReachOptions, withReach } from '../../options.ts';
import { printResult, reachableFolder, tableLines, withClient } from '../../reach.ts';
import { claimantName } from '../../task-requests.ts';
import { blackboardLines } from '../../view/status.ts';
import type { Column } from '../../view/table.ts';

const TYPES = 'or-map, or-set, rga-list, rga-text, pn-counter, g-counter, lww-register';

/** Documents that the instances share outside the log: without a quorum, too. */
export function defineCrdt(command: Command): void {
  command.addHelpText(
    'after',
    `
PATH is a document name, or DOCUMENT/FIELD for a field of an or-map, such as
board/notes. The first write to a path determines its type. VALUE is parsed as
JSON, and is treated as a string if it is not valid JSON.

Types: ${TYPES}.

Exit codes: 2 unknown document or wrong type, 3 no instance is reachable, or
no quorum with --strong.

Examples:
  raft-manager crdt inc deploys
  raft-manager crdt add board/open-questions "who owns the schema?"
  raft-manager crdt set board/owner '{"name":"builder"}'
  raft-manager crdt get board --json
  raft-manager crdt checkpoint board`,
  );
  for (const one of [...readers(), ...writers(), ...blackboard()]) command.addCommand(one);
}

function readers(): readonly Command[] {
  return [
    reach('list', 'list the documents on the responding instance').action(listDocuments),
    reach('get board', 'print the value of a document or field')
      .option('--strong', 'include all acknowledged strong writes and checkpoints')
      .argument('<path>', 'document, or document/field')
      .action(async (path: string, options: CrdtOptions) =>
        show(await withDocuments(options, (crdt, how) => crdt.get(path, how)), options),
      ),
    reach('watch board', 'print the value now and after every change, one per line')
      .argument('<path>', 'document, or document/field')
      .action(watchDocument),
    reach('checkpoint board', "write a document's state to the log, so that instances that join later receive it")
      .argument('<name>', 'document name')
      .action(checkpointDocument),
  ];
}

function writers(): readonly Command[] {
  return [
    change('create board/questions --type or-set', 'create an empty document or field of the given type')
      .addOption(typeOption().makeOptionMandatory())
      .action(createDocument),
    change('set board/owner builder-1', 'set the value of a register')
      .argument('<value>', 'JSON value or string')
      .action((path: string, value: string, options: CrdtOptions) =>
        carryOut(options, (crdt, how) => crdt.set(path, jsonOf(value), how), `${path}: set`),
      ),
    change('inc deploys', 'increment a counter; a pn-counter also accepts negative amounts')
      .argument('[by]', 'integer amount (default: 1)')
      .addOption(typeOption())
      .action(countUp),
    change('add board/questions "who owns the schema?"', 'add elements to a set')
      .argument('<values...>', 'JSON values or strings')
      .action(addToSet),
    change(
      'remove board/questions "who owns the schema?"',
      'remove elements from a set, or from a list or text with --at',
    )
      .argument('[values...]', 'set elements, as JSON values or strings')
      .addOption(positionOption())
      .option('--count <n>', 'number of elements to remove, starting at --at', parseInteger(1, 1_000_000))
      .action(removeFrom),
    change('insert board/log "schema decided"', 'insert into a list or text, at the end unless --at is given')
      .argument('<values...>', 'JSON values or strings; a single string for an rga-text')
      .addOption(positionOption())
      .addOption(typeOption())
      .action(insertInto),
    change('clear board/log', 'clear a document or one of its fields').action((path: string, options: CrdtOptions) =>
      carryOut(options, (crdt, how) => crdt.clear(path, how), `${path}: cleared`),
    ),
  ];
}

function blackboard(): readonly Command[] {
  const asOption = (): Option =>
    new Option('--as <name>', 'author name (default: the agent of the current task, or USER-HOST)');
  return [
    reach('note "the schema is decided"', "post a note to the swarm's blackboard")
      .argument('<text>', 'note text')
      .addOption(asOption())
      .action((text: string, options: CrdtOptions) =>
        carryOut(options, (crdt, how) => crdt.note(text, speaker(options), how), 'noted'),
      ),
    reach('progress "half of the tests pass"', 'report progress on the blackboard')
      .argument('<text>', 'progress message; replaces the previous one')
      .addOption(asOption())
      .action((text: string, options: CrdtOptions) =>
        carryOut(options, (crdt, how) => crdt.progress(text, speaker(options), how), 'noted'),
      ),
    reach('blackboard', 'show notes, progress and presence, as seen by the responding instance').action(showBlackboard),
  ];
}

/** `example`: an example of the command, which begins with its name. */
function reach(example: string, says: string): Command {
  const via = new Option('--via <node>', 'local instance to connect to (default: any)');
  const [name] = example.split(' ');
  return withReach(new Command(name).description(says).addOption(via), `raft-manager crdt ${example}`);
}

function change(example: string, says: string): Command {
  return reach(example, says)
    .argument('<path>', 'document, or document/field')
    .option('--strong', 'wait until a majority of the voters has written the change to disk');
}

const typeOption = (): Option => new Option('--type <type>', `type to create: ${TYPES}`);

const positionOption = (): Option =>
  new Option('--at <n>', 'zero-based position; negative values count from the end').argParser((text) =>
    Number.parseInt(text, 10),
  );

interface CrdtOptions extends ReachOptions {
  readonly via?: string;
  readonly strong?: true;
  readonly type?: string;
  readonly at?: number;
  readonly count?: number;
  readonly as?: string;
}

const COLUMNS: readonly Column<ListedJson>[] = [
  { title: 'DOCUMENT', value: ({ name }) => name, least: 12 },
  { title: 'TYPE', value: ({ type }) => type },
  { title: 'BYTES', value: ({ bytes }) => String(bytes), align: 'right' },
  { title: 'VERSION', value: ({ version }) => version },
];

async function listDocuments(options: CrdtOptions): Promise<void> {
  const documents = await withDocuments(options, (crdt, how) => crdt.list(how));
  const lines = () => (documents.length === 0 ? ['no documents'] : tableLines(documents, COLUMNS));
  printResult(options, documents, lines);
}

async function watchDocument(path: string, options: CrdtOptions): Promise<void> {
  await withDocuments(options, async (crdt) => {
    for await (const reading of crdt.watch(path)) {
      printResult(options, reading, reading === null ? '(nothing)' : valueText(reading.value));
    }
  });
}

async function checkpointDocument(name: string, options: CrdtOptions): Promise<void> {
  const done = await withDocuments(options, (crdt, how) => crdt.checkpoint(name, how));
  const whole = done.whole ? '' : ' (too large for the log; only its version was recorded)';
  printResult(options, done, `checkpointed ${name} at log index ${done.index}, version ${done.version}${whole}`);
}

async function createDocument(path: string, options: CrdtOptions): Promise<void> {
  const type = typeOf(options) ?? 'or-map';
  await carryOut(options, (crdt, how) => crdt.create(path, type, how), `${path}: ${type}`);
}

/** Prints the new value at the instance that counted. */
async function countUp(path: string, by: string | undefined, options: CrdtOptions): Promise<void> {
  const amount = Number(by ?? '1');
  if (!Number.isSafeInteger(amount))
    throw new SwarmError('BAD_INPUT', `invalid amount: expected an integer, got ${by}`);
  const reading = await withDocuments(options, async (crdt, how) => {
    await crdt.increment(path, amount, { ...how, ...present({ type: typeOf(options) }) });
    return crdt.get(path, { timeoutMs: options.timeout });
  });
  show(reading, options);
}

async function addToSet(path: string, values: readonly string[], options: CrdtOptions): Promise<void> {
  const operations = values.map((value) => ({ op: 'add', path, value: jsonOf(value) }) as const);
  await carryOut(options, (crdt, how) => crdt.mutate(operations, how), `${path}: ${values.length} added`);
}

async function removeFrom(path: string, values: readonly string[], options: CrdtOptions): Promise<void> {
  const { at, count = 1 } = options;
  if ((at === undefined) === (values.length === 0)) {
    throw new SwarmError(
      'BAD_INPUT',
      'specify either the set elements to remove or a position with --at; use "crdt clear" to remove everything',
    );
  }
  const operations =
    at === undefined
      ? values.map((value) => ({ op: 'remove', path, value: jsonOf(value) }) as const)
      : [{ op: 'cut', path, at, count } as const];
  const words = `${path}: ${at === undefined ? values.length : count} removed`;
  await carryOut(options, (crdt, how) => crdt.mutate(operations, how), words);
}

async function insertInto(path: string, values: readonly string[], options: CrdtOptions): Promise<void> {
  const type = typeOf(options);
  const insert: Work<ChangedJson> = async (crdt, how) => {
    const typeThere = async () =>
      (await crdt.get(path, { timeoutMs: options.timeout }).catch(ifCode('UNKNOWN_DOCUMENT')))?.type;
    const content = (type ?? (await typeThere())) === 'rga-text' ? values.join(' ') : values.map(jsonOf);
    return crdt.insert(path, content, { ...how, ...present({ at: options.at, type }) });
  };
  await carryOut(options, insert, `${path}: inserted`);
}

async function showBlackboard(options: CrdtOptions): Promise<void> {
  const board = await withDocuments(options, (crdt, how) => crdt.blackboard(how));
  printResult(options, board, () => blackboardLines(board));
}

type Work<T> = (crdt: CrdtClient, how: { readonly timeoutMs: number; readonly strong: boolean }) => Promise<T>;

async function withDocuments<T>(options: CrdtOptions, work: Work<T>): Promise<T> {
  const { strong = false, timeout, via } = options;
  const place = { folder: await reachableFolder(options), ...present({ only: via }) };
  return withClient(place, (client) => work(new CrdtClient(client), { timeoutMs: timeout, strong }));
}

/** Changes documents, and prints what was changed with `--json`, or `words`. */
async function carryOut(options: CrdtOptions, work: Work<ChangedJson>, words: string): Promise<void> {
  printResult(options, await withDocuments(options, work), words);
}

function show(reading: ReadingJson, options: CrdtOptions): void {
  printResult(options, reading, valueText(reading.value));
  if (options.json || reading.hidden.length === 0) return;
  process.stderr.write(
    `raft-manager: ${reading.path} was concurrently created as ${reading.hidden.join(', ')}; showing it as ${reading.type}, the other values are kept but hidden\n`,
  );
}

function valueText(value: Json): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Parses a value from the command line: text that is no JSON is a string. */
function jsonOf(text: string): Json {
  const value = parseJson(text) as Json | undefined;
  return value === undefined ? text : value;
}

function typeOf({ type }: CrdtOptions): DataType | undefined {
  if (type === undefined) return undefined;
  const found = DATA_TYPES.find((one) => one === type || one === `rga-${type}`);
  if (found !== undefined) return found;
  throw new SwarmError('BAD_INPUT', `unknown type ${type}; expected one of ${DATA_TYPES.join(', ')}`);
}

/** The name of the writer: `--as`, the agent whose task or hook this process is, or user and host. */
function speaker({ as }: CrdtOptions): string {
  return claimantName(as ?? process.env.AGENT_ID);
}
