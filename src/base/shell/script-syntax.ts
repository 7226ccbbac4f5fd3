/** Reads the syntax tree of a shell script. */
import {
  type Assignment,
  type Command,
  type Function as FunctionDefinition,
  type HereDocBody,
  type ParsedScript,
  parse,
  type TestUnaryExpression,
  type Word,
} from 'unbash';

type Node = Assignment | Command | FunctionDefinition | HereDocBody | ParsedScript | TestUnaryExpression | Word;

/** All nodes of the syntax tree; undefined if it has errors. */
export function nodesOf(script: string): readonly Node[] | undefined {
  const nodes: Node[] = [];
  try {
    // Serialization reaches the parts that the parser computes lazily.
    JSON.stringify(parse(script), (_key, value) => {
      if (typeof value?.type === 'string') nodes.push(value);
      return value;
    });
  } catch (error) {
    // The script is nested too deeply for the stack.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
  return nodes.some((node) => 'errors' in node && (node.errors?.length ?? 0) > 0) ? undefined : nodes;
}

/** The program of a command and its arguments. */
export function wordsOf({ name, suffix }: Command): readonly Word[] {
  return [...(name === undefined ? [] : [name]), ...suffix.filter((one) => one.type === 'Word')];
}
