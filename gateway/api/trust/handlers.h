/*
 * Handlers for policies, signers, reports and the inventory, for gateway/route_table.c.
 */
#pragma once

struct request;

/* GET, PUT and DELETE …/policy */
int api_policy_get(struct request *rq);
int api_policy_put(struct request *rq);
int api_policy_delete(struct request *rq);

/* GET and DELETE …/policy/upgrade-grace */
int api_policy_grace_get(struct request *rq);
int api_policy_grace_delete(struct request *rq);

/* …/signers */
int api_signer_list(struct request *rq);
int api_signer_get(struct request *rq);
int api_signer_put(struct request *rq);
int api_signer_delete(struct request *rq);

/* Reports about a version */
int api_trust_get(struct request *rq);
int api_trust_vulnerabilities(struct request *rq);
int api_trust_components(struct request *rq);
int api_trust_sbom(struct request *rq);

/* Searches across versions */
int api_inventory_get(struct request *rq);
int api_policy_violations(struct request *rq);
