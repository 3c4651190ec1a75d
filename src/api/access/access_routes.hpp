// The handlers of /v1/auth. The name or id in the path is Call::name.key.
#pragma once

#include "api/http/route.hpp"

namespace ouro::api {

HttpResponse get_whoami(const Call& call);
HttpResponse get_access_decision(const Call& call);

HttpResponse get_roles(const Call& call);
HttpResponse get_role(const Call& call);
Task<HttpResponse> put_role(Call call);
Task<HttpResponse> delete_role(Call call);

HttpResponse get_users(const Call& call);
HttpResponse get_user(const Call& call);
Task<HttpResponse> put_user(Call call);  ///< Also serves PATCH.
Task<HttpResponse> delete_user(Call call);

HttpResponse get_tokens(const Call& call);
HttpResponse get_token(const Call& call);
Task<HttpResponse> create_token(Call call);
Task<HttpResponse> revoke_token(Call call);

HttpResponse get_revocations(const Call& call);
Task<HttpResponse> put_revocation(Call call);
Task<HttpResponse> delete_revocation(Call call);

Task<HttpResponse> get_access_status(Call call);
HttpResponse export_access(const Call& call);
Task<HttpResponse> import_access(Call call);

}  // namespace ouro::api
