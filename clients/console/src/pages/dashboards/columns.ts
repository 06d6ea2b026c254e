// The columns that the charts of a draft can be filtered by, and the filters that they give.

import { type Loading, useLoad } from "../../api/hooks.ts";
import { type RelationColumn, claimFilterName, loadColumns } from "../../object/columns.ts";
import { type BoundColumn, type ChartInfo, type Parameter, type Relation, isSameRelation, nameRelation } from "./catalog.ts";
import type { Draft } from "./draft.ts";
import { listPlaced } from "./reach.ts";

/** The server's limit for one filter. */
const COLUMNS_MAX = 32;

export type Candidate = RelationColumn & BoundColumn;

export function isSameColumn(a: BoundColumn, b: BoundColumn): boolean {
  return isSameRelation(a, b) && a.column === b.column;
}

export function listDistinctRelations(all: Relation[]): Relation[] {
  return all.filter((relation, n) => all.findIndex((other) => isSameRelation(other, relation)) === n).map(({ schema, relation }) => ({ schema, relation }));
}

/** Those of the relations that the placed charts read or that a filter is bound to. */
export function useCandidates(draft: Draft, charts: ChartInfo[]): Loading<Candidate[]> {
  const relations = listDistinctRelations([
    ...listPlaced(draft, charts).flatMap((chart) => chart.relations), ...draft.parameters.flatMap(({ columns }) => columns ?? []),
  ]);
  const load = async (relation: Relation, signal: AbortSignal): Promise<Candidate[]> => (
    (await loadColumns(nameRelation(relation), signal)).map((column) => ({ ...column, ...relation, column: column.name }))
  );
  return useLoad(async (signal) => (await Promise.all(relations.map((relation) => load(relation, signal)))).flat(), [relations]);
}

export function canFilter({ kind, isFilterable }: Candidate): boolean {
  return isFilterable && kind !== "other";
}

/** Whether a column has the name and kind of these, and another relation. */
function canJoin(group: Candidate[], column: Candidate): boolean {
  return group.length < COLUMNS_MAX && group.every((other) => (
    other.kind === column.kind && other.name.toLowerCase() === column.name.toLowerCase() && !isSameRelation(other, column)
  ));
}

export function findBound({ columns }: Parameter, candidates: Candidate[]): Candidate[] {
  return candidates.filter((each) => columns?.some((other) => isSameColumn(other, each)));
}

/** The columns without a filter, in groups that can share one. */
export function groupUnbound(draft: Draft, candidates: Candidate[]): Candidate[][] {
  const bound = draft.parameters.flatMap((filter) => findBound(filter, candidates));
  const groups: Candidate[][] = [];
  for (const candidate of candidates.filter((each) => canFilter(each) && !bound.includes(each))) {
    const group = groups.find((others) => canJoin(others, candidate));
    if (group) group.push(candidate);
    else groups.push([candidate]);
  }
  return groups;
}

/** A new filter, or the one that the same column of other relations already has, extended. */
export function bindGroup(group: Candidate[], draft: Draft, charts: ChartInfo[], candidates: Candidate[]): Parameter {
  const [{ name, label, kind }] = group;
  const columns = group.map(({ schema, relation, column }) => ({ schema, relation, column }));
  const existing = draft.parameters.find((filter) => {
    const bound = findBound(filter, candidates);
    return bound.length > 0 && group.every((column) => canJoin(bound, column));
  });
  if (existing) return { ...existing, columns: [...existing.columns!, ...columns] };
  const taken = new Set([...draft.parameters, ...charts.flatMap(({ parameters }) => parameters), ...candidates].map((each) => each.name));
  return { name: claimFilterName(name, taken), type: "text", default: "", options: "", label, binding: kind === "text" ? "values" : "range", columns };
}
