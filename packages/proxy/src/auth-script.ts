import { holdSecondsMax } from '@berth/api/autoscaling';

/** A longer body of a denial is left out, because a Lua socket stalls once its buffer has been full. */
const denialBytesMax = 20_480;

/**
 * `authenticate` sends the request's headers to the `auth` frontend, so that HAProxy itself does DNS, TLS and HTTP
 * parsing. `check_password` asks the agent. Both set `txn.verdict` last, so an error leaves it unset.
 */
export const authScript: string = String.raw`
local function set_of(list)
  local set = {}
  for name in list:gmatch("[^,]+") do set[name] = true end
  return set
end

local not_passed = set_of("content-length,transfer-encoding,connection,keep-alive,upgrade,expect,te,trailer")

local function has_prefix(name, prefixes)
  for prefix in prefixes:gmatch("[^,]+") do
    if name:sub(1, #prefix) == prefix then return true end
  end
  return false
end

local function escaped(text)
  return (text:gsub("[^!-~]", function(byte) return ("%%%02X"):format(byte:byte()) end))
end

-- Many application servers read "_" and "." in the name of a header as "-".
core.register_action("remove_identity", { "http-req" }, function(txn, names, prefixes)
  names, prefixes = set_of((names:gsub("[_.]", "-"))), prefixes:gsub("[_.]", "-")
  for name in pairs(txn.http:req_get_headers()) do
    local plain = name:gsub("[_.]", "-")
    if not not_passed[name] and name ~= "host" and (names[plain] or has_prefix(plain, prefixes)) then
      txn.http:req_del_header(name)
    end
  end
  txn:set_var("txn.removed", 1)
end, 2)

local function request_text(txn, backend, dialect, method, passed)
  local all, headers, only = txn.http:req_get_headers(), {}, set_of(passed)
  for name, values in pairs(all) do
    if passed == "all" or only[name] then headers[name] = values end
  end
  -- Some servers prefer these to the X-Forwarded headers, so they must not come from the client.
  if dialect ~= "nginx" then headers["x-original-url"], headers["x-original-method"] = nil, nil end
  for name, values in pairs(all) do
    local own = name:match("^x%-berth%-set%-(.+)")
    if own then headers[own] = values[0] ~= "" and values or nil end
  end
  local lines = { method .. " " .. escaped(all["x-berth-auth-uri"][0]) .. " HTTP/1.1", "connection: close", "x-berth-auth: " .. backend }
  if method ~= "GET" and method ~= "HEAD" then lines[#lines + 1] = "content-length: 0" end
  for name, values in pairs(headers) do
    if not not_passed[name] and not has_prefix(name, "x-berth-auth,x-berth-set-") then
      for index = 0, #values do lines[#lines + 1] = name .. ": " .. values[index]:gsub("[\r\n]", " ") end
    end
  end
  return table.concat(lines, "\r\n") .. "\r\n\r\n"
end

local function read_head(socket)
  local status = tonumber((socket:receive("*l") or ""):match("^HTTP/1%.%d (%d%d%d)"))
  local response = { status = status, headers = {}, last = {} }
  while status do
    local line = socket:receive("*l")
    if line == nil then return nil end
    if line == "" then return response end
    local name, value = line:match("^([^:]+): *(.*)$")
    response.last[name] = value
    if not not_passed[name] and name ~= "x-berth-answered" then table.insert(response.headers, { name, value }) end
  end
end

local function read_body(socket, last)
  if last["transfer-encoding"] == nil then
    local length = math.min(tonumber(last["content-length"]) or math.huge, ${denialBytesMax + 1})
    local body = length > 0 and socket:receive(length) or ""
    return #body <= ${denialBytesMax} and body or ""
  end
  local parts, total = {}, 0
  while true do
    local length = tonumber((socket:receive("*l") or ""):match("^%x+") or "", 16)
    if length == 0 then return table.concat(parts) end
    if length == nil or length > ${denialBytesMax} - total then return "" end
    parts[#parts + 1], total = socket:receive(length), total + length
    socket:receive("*l")
  end
end

local function resolved(location, base)
  if base == "none" or location:match("^%a[%w+.-]*:") then return location end
  local scheme, authority, path = base:match("^(%a+:)(//[^/?]*)([^?]*)")
  if location:sub(1, 2) == "//" then return scheme .. location end
  if location:sub(1, 1) == "/" then return scheme .. authority .. location end
  return scheme .. authority .. (location:sub(1, 1) == "?" and path or path:match("^.*/") or "/") .. location
end

local function whole_denial(response, body, base)
  local headers = {}
  for _, header in ipairs(response.headers) do
    if header[1] == "location" then header[2] = resolved(header[2], base) end
    if body ~= "" or header[1] ~= "content-encoding" then table.insert(headers, header) end
  end
  return { status = response.status, headers = headers, body = body }
end

local function nginx_denial(txn, response, cookies)
  if response.status ~= 401 and response.status ~= 403 then return nil end
  local sign_in = response.status == 401 and txn.http:req_get_headers()["x-berth-auth-sign-in"]
  local headers = { sign_in and { "location", sign_in[0] } or { "content-type", "text/plain" }, { "cache-control", "no-cache" } }
  for _, header in ipairs(response.headers) do
    local is_cookie = header[1] == "set-cookie" and (sign_in or cookies == "always")
    if is_cookie or (header[1] == "www-authenticate" and not sign_in) then table.insert(headers, header) end
  end
  if sign_in then return { status = 302, headers = headers, body = "" } end
  return { status = response.status, headers = headers, body = response.status == 401 and "Unauthorized\n" or "Forbidden\n" }
end

core.register_action("authenticate", { "http-req" }, function(txn, socket_name, backend, dialect, method, passed, cookies, base)
  local state = txn:get_priv()
  if type(state) ~= "table" then state = { cookies = {} } end
  txn:set_priv(state)
  if method == "request" then method = txn.sf:method() end
  local socket = core.tcp()
  -- The server may have to be woken first.
  socket:settimeout(${holdSecondsMax + 15})
  if not socket:connect(socket_name) then return end
  socket:send(request_text(txn, backend, dialect, method, passed))
  local response = read_head(socket)
  for _ = 1, 5 do
    if response and response.status < 200 then response = read_head(socket) end
  end
  if not response or response.status < 200 or not response.last["x-berth-answered"] then
    socket:close()
    return
  end
  if response.status >= 300 then
    if dialect == "nginx" then state.denial = nginx_denial(txn, response, cookies)
    else state.denial = whole_denial(response, read_body(socket, response.last), base) end
    socket:close()
    if state.denial then txn:set_var("txn.verdict", "denied") end
    return
  end
  socket:close()
  state.headers = response.headers
  for _, header in ipairs(response.headers) do
    if header[1] == "set-cookie" and (cookies:sub(1, 1) ~= "," or cookies:find("," .. header[2]:match("^[^=]*") .. ",", 1, true)) then
      table.insert(state.cookies, { value = header[2], always = cookies ~= "onSuccess" })
      txn:set_var("txn.has_cookies", 1)
    end
  end
  txn:set_var("txn.verdict", "admitted")
end, 7)

core.register_action("copy_identity", { "http-req" }, function(txn, renames, prefixes)
  local targets = {}
  for from, to in renames:gmatch("([^,=]+)=([^,]+)") do targets[from] = (targets[from] or "") .. "," .. to end
  for _, header in ipairs(txn:get_priv().headers) do
    local name = header[1]
    for to in pairs(set_of(targets[name] or (name ~= "host" and has_prefix(name, prefixes) and name) or "")) do
      txn.http:req_add_header(to, header[2])
    end
  end
end, 2)

core.register_action("add_cookies", { "http-res" }, function(txn)
  for _, cookie in ipairs(txn:get_priv().cookies) do
    if cookie.always or txn.f:status() < 400 then txn.http:res_add_header("set-cookie", cookie.value) end
  end
end)

core.register_service("send_denial", "http", function(applet)
  local denial = applet:get_priv().denial
  applet:set_status(denial.status)
  for _, header in ipairs(denial.headers) do applet:add_header(header[1], header[2]) end
  applet:add_header("content-length", tostring(#denial.body))
  applet:start_response()
  if applet.method ~= "HEAD" and denial.body ~= "" then applet:send(denial.body) end
end)

-- The digest of the right password, for each hash of the configuration.
local accepted = {}

core.register_action("check_password", { "http-req" }, function(txn, socket_name, namespace, id)
  local hash, password = txn:get_var("txn." .. id .. "_hash"), txn.sf:http_auth_pass()
  local digest = txn.sc:sha1(hash .. password)
  local verdict = "admitted"
  if digest == "" or accepted[namespace .. hash] ~= digest then
    local socket = core.tcp()
    socket:settimeout(60)
    if not socket:connect(socket_name) then return end
    socket:send(table.concat({ namespace, txn:get_var("txn.counted"), hash, txn.sc:hex(password:sub(1, 300)) }, " ") .. "\n")
    verdict = socket:receive("*l")
    socket:close()
    if verdict == "admitted" then accepted[namespace .. hash] = digest end
  end
  if verdict then txn:set_var("txn.verdict", verdict) end
end, 3)
`;
