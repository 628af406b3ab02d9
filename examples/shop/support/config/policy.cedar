permit (principal, action == Action::"tool.call", resource);
permit (principal, action == Action::"actor.ask", resource);
permit (principal == Skill::"default/supportChat", action == Action::"http.request", resource);
