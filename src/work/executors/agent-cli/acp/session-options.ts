/** Chooses the mode and the model of a session from those that the agent offers. */
import * as z from 'zod';
import { asData } from '#base/values/text.ts';

const text = z.string().catch('');
const named = { name: text, description: text };
const option = z.object({ value: z.string(), ...named });

/** The part of the answer to `session/new`, `session/load` and `session/resume` that offers choices. */
const offersSchema = z
  .object({
    configOptions: z.array(z.unknown()).catch([]),
    modes: z
      .object({ currentModeId: text, availableModes: z.array(z.object({ id: z.string(), ...named })) })
      .optional()
      .catch(undefined),
    /** Earlier drafts of the protocol had this field and `session/set_model`, and agents still use them. */
    models: z
      .object({ currentModelId: text, availableModels: z.array(z.object({ modelId: z.string(), ...named })) })
      .optional()
      .catch(undefined),
  })
  .catch({ configOptions: [] });

const selectSchema = z.object({
  id: z.string(),
  category: text,
  currentValue: z.string(),
  options: z.array(z.union([option, z.object({ options: z.array(option) }).transform(({ options }) => options)])),
});

type Option = z.output<typeof option>;

/** A setting of a session that has one of several values. */
export interface Selector {
  readonly current: string;
  readonly options: readonly Option[];
  /** The request that selects `value`, without the id of the session. */
  request(value: string): { readonly method: string; readonly params: object };
}

/** The settings that an agent offers in `opened`, its answer to the request that opens a session. */
export function selectorsIn(opened: unknown): Readonly<Record<'mode' | 'model', Selector | undefined>> {
  const { configOptions, models, modes } = offersSchema.parse(opened);
  const selects = configOptions.flatMap((one) => selectSchema.safeParse(one).data ?? []);
  const configured = (category: string): Selector | undefined => {
    const select = selects.find((one) => one.category === category) ?? selects.find(({ id }) => id === category);
    return (
      select && {
        current: select.currentValue,
        options: select.options.flat(),
        request: (value) => ({ method: 'session/set_config_option', params: { configId: select.id, value } }),
      }
    );
  };
  const mode: Selector | undefined = modes && {
    current: modes.currentModeId,
    options: modes.availableModes.map(({ id, ...rest }) => ({ ...rest, value: id })),
    request: (modeId) => ({ method: 'session/set_mode', params: { modeId } }),
  };
  const model: Selector | undefined = models && {
    current: models.currentModelId,
    options: models.availableModels.map(({ modelId, ...rest }) => ({ ...rest, value: modelId })),
    request: (modelId) => ({ method: 'session/set_model', params: { modelId } }),
  };
  return { mode: configured('mode') ?? mode, model: configured('model') ?? model };
}

/** Matches the id of a mode that permits less than one that asks. The user has chosen it, so it stays. */
const RESTRICTED_MODE = /(?:^|\W)(?:plan|read.?only|dont.?ask|ask|chat|architect)$/i;
const ASKS = /\b(?:ask|prompt|request|require)s?\b.*\b(?:approval|permission|confirmation|before)\b/i;
const SKIPS = /\b(?:no|not|never|without|auto\w*|bypass\w*|skip\w*)\b|n't/i;

/** The mode to select, and what to tell the user about it. */
interface ModeChoice {
  readonly value?: string;
  readonly notice?: string;
}

/**
 * Chooses a mode in which the agent asks before it acts, unless it is in a more restricted one. The protocol gives modes
 * no meaning, so this goes by their descriptions, and then by the customary name `default`.
 */
export function chooseMode(
  { current, options }: Pick<Selector, 'current' | 'options'>,
  work: 'edits' | 'reads',
): ModeChoice {
  const own = options.find((one) => one.value === current) ?? { value: current, name: '', description: '' };
  if (work === 'edits' && isReadOnly(own)) {
    const remedy = 'to let it work, choose another mode in its settings or on its command line';
    return { notice: `the agent starts in the mode ${asData(current)}, which may forbid changes; ${remedy}` };
  }
  if (RESTRICTED_MODE.test(current) || isReadOnly(own)) return {};
  const usable = options.filter((one) => work === 'reads' || !isReadOnly(one));
  const candidates = usable.filter((one) => !SKIPS.test(wordsOf(one)));
  const { value } =
    candidates.find((one) => ASKS.test(wordsOf(one))) ??
    usable.find((one) => one.value === 'default') ??
    candidates.find((one) => /\bdefault\b/i.test(wordsOf(one))) ??
    own;
  if (value === current) return {};
  return {
    value,
    notice: `using the agent's mode ${asData(value)} instead of ${asData(current)}, so that it asks for permission`,
  };
}

/** Whether a mode seems to forbid changes. One called `ask` either answers questions or asks for permission. */
function isReadOnly({ description, name, value }: Option): boolean {
  if (/^read.?only\b|\bread.?only (?:mode|access|sandbox)/i.test(description)) return true;
  const asks = ASKS.test(description) && !SKIPS.test(description);
  return [value, name].some((one) => RESTRICTED_MODE.test(one) && !(asks && /ask$/i.test(one)));
}

function wordsOf({ description, name, value }: Option): string {
  return `${value} ${name} ${description}`;
}

/** The value of the offered model that has `model` as its id or name; undefined if there is none. */
export function offeredModel({ options }: Pick<Selector, 'options'>, model: string): string | undefined {
  const byName = ({ name }: Option): boolean => name.toLowerCase() === model.toLowerCase();
  return (options.find(({ value }) => value === model) ?? options.find(byName))?.value;
}
