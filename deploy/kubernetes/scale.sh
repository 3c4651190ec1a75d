#!/usr/bin/env bash
# Changes the number of pods. It needs the autopilot, and an `ouro` command that reaches the cluster
# as an operator (OURO_NODE, OURO_CA_FILE, OURO_TOKEN_FILE).
#
#   deploy/kubernetes/scale.sh REPLICAS [NAMESPACE]
#
# To scale down, it retires the highest-numbered pods, waits until they have handed over their data,
# and only then lowers `replicas`. It is safe to interrupt the script and run it again.
set -euo pipefail

if [[ ! ${1:-} =~ ^[1-9][0-9]{0,3}$ ]]; then
  echo "usage: $0 REPLICAS [NAMESPACE]" >&2
  exit 2
fi
wanted=$1
namespace=${2:-ouro}

kube() { kubectl --namespace "$namespace" "$@"; }

report=$(ouro cluster autopilot)
if [[ $report != "autopilot: on"* ]]; then
  echo "the autopilot is off: run ouro cluster autopilot on" >&2
  exit 1
fi
current=$(kube get statefulset ouro -o 'jsonpath={.spec.replicas}')
status=$(ouro cluster status)

# A pod that an earlier run has retired would stay empty.
for ((ordinal = 0; ordinal < wanted; ordinal++)); do
  if grep -qE "^ouro-$ordinal +retired " <<<"$report"; then
    ouro cluster autopilot admit "ouro-$ordinal"
  fi
done

# A pod that was never scheduled is no member.
leaving=()
for ((ordinal = wanted; ordinal < current; ordinal++)); do
  if grep -qE "^ouro-$ordinal\b" <<<"$status"; then
    leaving+=("ouro-$ordinal")
  fi
done
if ((${#leaving[@]} > 0)); then
  ouro cluster autopilot retire "${leaving[@]}" --wait
fi

kube scale statefulset ouro --current-replicas "$current" --replicas "$wanted"
echo "set replicas to $wanted in your manifests too: update.sh keeps this number, but kubectl apply does not"
